package bitmaps_test

import (
	"bytes"
	"strconv"
	"testing"

	"coordd/commands/internal/enginetest"
)

// The loops take 32 bytes at a time, then 8, then the rest.
const pastTwoSteps = 2*32 + 8 + 3

func TestBitPosFindsEachBitOfALongString(t *testing.T) {
	l := enginetest.NewLog(t)
	for sought, others := range map[string]byte{"1": 0, "0": 0xff} {
		for at := 1; at < 8*pastTwoSteps; at++ {
			value := bytes.Repeat([]byte{others}, pastTwoSteps)
			value[at/8] ^= 0x80 >> (at % 8)
			l.Do(1, "SET", "k", string(value))
			for _, c := range []struct{ from, to, want int }{{0, -1, at}, {at / 2, at, at}, {at + 1, -1, -1}, {min(at, 3), at - 1, -1}} {
				if got := l.Do(1, "BITPOS", "k", sought, strconv.Itoa(c.from), strconv.Itoa(c.to), "BIT").Int; got != int64(c.want) {
					t.Fatalf("%s at bit %d, from %d to %d: got %d, want %d", sought, at, c.from, c.to, got, c.want)
				}
			}
		}
	}
}

func TestBitOpOfEveryPairOfLengths(t *testing.T) {
	l := enginetest.NewLog(t)
	operations := map[string]func(a, b byte) byte{
		"AND": func(a, b byte) byte { return a & b }, "OR": func(a, b byte) byte { return a | b }, "XOR": func(a, b byte) byte { return a ^ b },
		"DIFF": func(a, b byte) byte { return a &^ b }, "DIFF1": func(a, b byte) byte { return b &^ a },
		"ANDOR": func(a, b byte) byte { return a & b }, "ONE": func(a, b byte) byte { return a ^ b },
	}
	for lengthA := range pastTwoSteps {
		for lengthB := range pastTwoSteps {
			a, b := make([]byte, pastTwoSteps), make([]byte, pastTwoSteps)
			for i := range lengthA {
				a[i] = byte(37*i + 11)
			}
			for i := range lengthB {
				b[i] = byte(101*i + 90)
			}
			l.Do(1, "MSET", "a", string(a[:lengthA]), "b", string(b[:lengthB]))
			for name, operation := range operations {
				want := make([]byte, max(lengthA, lengthB))
				for i := range want {
					want[i] = operation(a[i], b[i])
				}
				l.Do(1, "BITOP", name, "destination", "a", "b")
				if got := l.Do(1, "GET", "destination").Str; got != string(want) {
					t.Fatalf("%s of %d and %d bytes: got %x, want %x", name, lengthA, lengthB, got, want)
				}
			}
		}
	}
}
