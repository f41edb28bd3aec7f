package bitmaps

import (
	"math/bits"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// bitCount reports invalid arguments first. Before feature version 3 it does so only if the key
// has a string, and an invalid unit only if the range may hold something, as Redis 7 does.
func bitCount(tx *store.Tx, args []string) resp.Reply {
	start, end, unit, refusal := parseBitCountRange(args[2:])
	if refusal.IsError() && tx.FeatureVersion() >= features.V3 {
		return refusal
	}
	v, exists, err := tx.StringValue(args[1])
	switch {
	case err != nil:
		return errs.FromStore(err)
	case !exists, start < 0 && end < 0 && start > end:
		return resp.Int(0)
	case refusal.IsError():
		return refusal
	}
	from, to := 0, 8*v.Len()
	if len(args) > 2 {
		from, to = unit.span(start, end, v)
	}
	searched(tx, to-from)
	return resp.Int(int64(countOnes(v, from, to)))
}

// parseBitCountRange reads [start end [BYTE | BIT]]. start and end are 0 unless both are valid.
func parseBitCountRange(args []string) (start, end int64, unit bitUnit, refusal resp.Reply) {
	if len(args) == 0 {
		return 0, 0, unit, refusal
	}
	if len(args) == 1 || len(args) > 3 {
		return 0, 0, unit, errs.Syntax
	}
	start, ok1 := core.ParseInt(args[0])
	end, ok2 := core.ParseInt(args[1])
	if !ok1 || !ok2 {
		return 0, 0, unit, errs.NotInteger
	}
	unit, ok := parseUnit(args[2:])
	if !ok {
		refusal = errs.Syntax
	}
	return start, end, unit, refusal
}

func bitPos(tx *store.Tx, args []string) resp.Reply {
	bit, ok := core.ParseInt(args[2])
	if !ok {
		return errs.NotInteger
	}
	if bit != 0 && bit != 1 {
		return errBitSought
	}
	start, end, unit, refusal := parseBitPosRange(args[3:])
	if refusal.IsError() && tx.FeatureVersion() >= features.V3 { // before that, only for a string
		return refusal
	}
	v, exists, err := tx.StringValue(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	if !exists {
		return resp.Int(-bit) // a missing key is all zeros
	}
	if refusal.IsError() {
		return refusal
	}
	from, to := unit.span(start, end, v)
	at := findBit(v, from, affordable(tx, from, to), bit)
	if at < 0 {
		searched(tx, to-from)
	} else {
		searched(tx, at-from)
	}
	if at < 0 && bit == 0 && from < to && len(args) < 5 {
		at = to // without an explicit end, zeros follow the string
	}
	return resp.Int(int64(at))
}

const bitsPerStep = 32

// searched reports that a command examined n bits.
func searched(tx *store.Tx, n int) { core.Searched(tx, n/bitsPerStep, 1) }

// affordable returns where a search from one bit to another can end, because searched will then stop the
// request anyway. That holds only for a command of its own, whose failure has a fixed price.
func affordable(tx *store.Tx, from, to int) int {
	alone := tx.Cost().Direct && tx.Account().Counting() && tx.FeatureVersion() >= features.V2
	if steps := tx.Account().Limits().Steps; alone && (to-from)/bitsPerStep > steps {
		return from + (steps+1)*bitsPerStep
	}
	return to
}

// parseBitPosRange reads [start [end [BYTE | BIT]]], in Redis's order.
func parseBitPosRange(args []string) (start, end int64, unit bitUnit, refusal resp.Reply) {
	unit, end = bytewise, -1
	if len(args) > 3 {
		return 0, 0, unit, errs.Syntax
	}
	ok := true
	if len(args) > 0 {
		if start, ok = core.ParseInt(args[0]); !ok {
			return 0, 0, unit, errs.NotInteger
		}
	}
	if len(args) > 2 {
		if unit, ok = parseUnit(args[2:]); !ok {
			return 0, 0, unit, errs.Syntax
		}
	}
	if len(args) > 1 {
		if end, ok = core.ParseInt(args[1]); !ok {
			return 0, 0, unit, errs.NotInteger
		}
	}
	return start, end, unit, resp.Reply{}
}

// bitUnit is how many bits the numbers of a range count by.
type bitUnit int

const (
	bitwise  bitUnit = 1
	bytewise bitUnit = 8
)

// parseUnit reads [BYTE | BIT].
func parseUnit(args []string) (bitUnit, bool) {
	switch {
	case len(args) == 0 || handler.IsKeyword(args[0], "BYTE"):
		return bytewise, true
	case handler.IsKeyword(args[0], "BIT"):
		return bitwise, true
	}
	return bytewise, false
}

// span is the bits from <= i < to of v that an inclusive range means.
func (u bitUnit) span(start, end int64, v store.StringValue) (from, to int) {
	size := 8 * v.Len() / int(u)
	if end < -int64(size) {
		end = 0 // before the first means the first, as in GETRANGE
	}
	from, to = handler.ClampRange(start, end, size)
	return from * int(u), to * int(u)
}

// countOnes is onesIn for a stored string.
func countOnes(v store.StringValue, from, to int) (n int) {
	at := from - from%8
	for chunk := range v.Chunks(from/8, (to+7)/8) {
		n += onesIn(chunk, max(from-at, 0), min(to-at, 8*len(chunk)))
		at += 8 * len(chunk)
	}
	return n
}

// findBit is firstBit for a stored string.
func findBit(v store.StringValue, from, to int, bit int64) int {
	at := from - from%8
	for chunk := range v.Chunks(from/8, (to+7)/8) {
		if i := firstBit(chunk, max(from-at, 0), min(to-at, 8*len(chunk)), bit); i >= 0 {
			return at + i
		}
		at += 8 * len(chunk)
	}
	return -1
}

// onesIn counts the bits from <= i < to of v that are 1.
func onesIn(v string, from, to int) int {
	if from == to {
		return 0
	}
	whole := v[from/8 : (to+7)/8]
	n, rest := 0, bytesOf(whole)
	for ; len(rest) >= 64; rest = rest[64:] {
		line := rest[:64]
		n += onesAt(line, 0) + onesAt(line, 8) + onesAt(line, 16) + onesAt(line, 24) + onesAt(line, 32) + onesAt(line, 40) + onesAt(line, 48) + onesAt(line, 56)
	}
	for _, b := range rest {
		n += bits.OnesCount8(b)
	}
	// Bits of the first and last byte that are outside the range.
	n -= bits.OnesCount8(whole[0] &^ (0xff >> (from % 8)))
	if over := to % 8; over != 0 {
		n -= bits.OnesCount8(whole[len(whole)-1] & (0xff >> over))
	}
	return n
}

func onesAt(b []byte, i int) int { return bits.OnesCount64(wordAt(b, i)) }

// firstBit finds the first bit of v, from <= i < to, that is bit, or -1.
func firstBit(v string, from, to int, bit int64) int {
	none := uint64(bit) - 1 // a word without such a bit: all 0, or all 1
	for i := from; i < to; i++ {
		if i%8 == 0 {
			i += 8 * leadingWords(bytesOf(v[i/8:to/8]), none)
		}
		if i < to && bitAt(v, i) == uint64(bit) {
			return i
		}
	}
	return -1
}

// leadingWords returns the length in bytes of the words at the start of b that equal one.
func leadingWords(b []byte, word uint64) int {
	rest := b
	for len(rest) >= 32 && (wordAt(rest, 0)^word)|(wordAt(rest, 8)^word)|(wordAt(rest, 16)^word)|(wordAt(rest, 24)^word) == 0 {
		rest = rest[32:]
	}
	for len(rest) >= 8 && wordAt(rest, 0) == word {
		rest = rest[8:]
	}
	return len(b) - len(rest)
}
