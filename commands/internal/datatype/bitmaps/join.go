package bitmaps

import "encoding/binary"

// bitJoin is a function of a bit of the result and one of the next string. It is an AND, before and after which
// bits can be inverted, so that one loop computes every function but XOR without a call.
type bitJoin struct{ result, next, both uint64 } // all ones to invert

const ones = ^uint64(0)

var (
	and        = bitJoin{}
	or         = bitJoin{ones, ones, ones}
	nand       = bitJoin{both: ones}
	onlyNext   = bitJoin{result: ones}
	onlyResult = bitJoin{next: ones}
)

func (j bitJoin) of(result, next uint64) uint64 { return (result^j.result)&(next^j.next) ^ j.both }

// add joins a string to the bytes of the result that it covers.
func (j bitJoin) add(result []byte, v string) {
	const step = 32
	next, at := bytesOf(v), 0
	for ; at <= len(next)-step; at += step {
		r, n := result[at:at+step:at+step], next[at:at+step:at+step]
		binary.LittleEndian.PutUint64(r, j.of(wordAt(r, 0), wordAt(n, 0)))
		binary.LittleEndian.PutUint64(r[8:], j.of(wordAt(r, 8), wordAt(n, 8)))
		binary.LittleEndian.PutUint64(r[16:], j.of(wordAt(r, 16), wordAt(n, 16)))
		binary.LittleEndian.PutUint64(r[24:], j.of(wordAt(r, 24), wordAt(n, 24)))
	}
	for ; at < len(next); at++ {
		result[at] = byte(j.of(uint64(result[at]), uint64(next[at])))
	}
}
