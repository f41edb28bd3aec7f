package bitmaps

import (
	"encoding/binary"
	"math"
	"unsafe"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// Group holds the bitmap commands. Bit 0 is the highest bit of the first byte, and
// bits past the end are 0.
var Group = core.Group{Name: "bitmap", Specs: []core.Spec{
	{
		Name: "bitcount", Arity: -2, Flags: core.Read, Keys: core.OneKey, Since: "2.6.0", Data: bitCount,
		Syntax:  "key [start end [BYTE | BIT]]",
		Summary: "Counts the bits of a string that are 1.",
	},
	{
		Name: "bitfield", Arity: -2, Flags: core.Write | core.DenyOOM, Keys: core.OneKey, KeyMode: core.KeyModify, KeyModeOf: bitfieldKeyMode, Since: "3.2.0", Data: bitField,
		Syntax:  "key [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY encoding offset increment> [GET encoding offset | [OVERFLOW <WRAP | SAT | FAIL>] <SET encoding offset value | INCRBY encoding offset increment> ...]]",
		Summary: "Reads, sets and adds to integers of any width in a string.",
	},
	{
		Name: "bitfield_ro", Arity: -2, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "6.0.0", Data: bitFieldRO,
		Syntax:  "key [GET encoding offset [GET encoding offset ...]]",
		Summary: "Reads integers of any width in a string.",
	},
	{
		Name: "bitop", Arity: -4, Flags: core.Write | core.DenyOOM, Keys: core.Keys{First: 2, Last: -1, Step: 1}, Since: "2.6.0", Data: bitOp,
		KeyLayout: []core.KeySpec{core.KeyAt(2, core.KeyOverwrite), core.KeysFrom(3, core.KeyRead)},
		Syntax:    "<AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE> destkey key [key ...]",
		Summary:   "Combines strings bit by bit and stores the result.",
	},
	{
		Name: "bitpos", Arity: -3, Flags: core.Read, Keys: core.OneKey, Since: "2.8.7", Data: bitPos,
		Syntax:  "key bit [start [end [BYTE | BIT]]]",
		Summary: "Finds the first bit of a string that is 1, or 0.",
	},
	{
		Name: "getbit", Arity: 3, Flags: core.Read | core.Fast, Keys: core.OneKey, Since: "2.2.0", Data: getBit,
		Syntax:  "key offset",
		Summary: "Returns a bit of a string.",
	},
	{
		Name: "setbit", Arity: 4, Flags: core.Write | core.DenyOOM, Keys: core.OneKey, Since: "2.2.0", Data: setBit,
		Syntax:  "key offset value",
		Summary: "Sets a bit of a string, creating it if needed.",
	},
}}

func getBit(tx *store.Tx, args []string) resp.Reply {
	offset, ok := parseBitOffset(args[2])
	if !ok {
		return errBitOffset
	}
	v, _, err := tx.StringValue(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	return resp.Int(int64(readBits(v, offset, 1)))
}

func setBit(tx *store.Tx, args []string) resp.Reply {
	offset, ok := parseBitOffset(args[2])
	if !ok {
		return errBitOffset
	}
	bit, ok := core.ParseInt(args[3])
	if !ok || bit != 0 && bit != 1 {
		return errBitValue
	}
	v, _, err := tx.StringValue(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	old := readBits(v, offset, 1)
	if offset/8 < v.Len() && old == uint64(bit) {
		return resp.Int(bit) // no change, so WATCH is not triggered
	}
	if !core.MayGrowV3(tx, offset/8-v.Len()) {
		return errs.OverBudget
	}
	var b [1]byte
	copy(b[:], v.Slice(offset/8, offset/8+1))
	setBits(b[:], offset%8, 1, uint64(bit))
	tx.PatchString(args[1], store.Patch{Offset: offset / 8, Data: string(b[:])})
	core.Notify(tx, core.StringEvents, "setbit", args[1])
	return resp.Int(int64(old))
}

// parseBitOffset parses a bit offset within the maximum string size.
func parseBitOffset(arg string) (int, bool) {
	n, ok := core.ParseInt(arg)
	return int(n), ok && n >= 0 && n/8 < handler.MaxString
}

// parseFieldOffset also accepts "#n", the offset of the nth integer of the given
// width.
func parseFieldOffset(arg string, width int) (int, bool) {
	if arg == "" || arg[0] != '#' {
		return parseBitOffset(arg)
	}
	n, ok := core.ParseInt(arg[1:])
	if !ok || n < 0 || n > math.MaxInt64/int64(width) {
		return 0, false
	}
	n *= int64(width)
	return int(n), n/8 < handler.MaxString
}

// readBits is bitsAt for a stored string.
func readBits(v store.StringValue, offset, width int) uint64 {
	return bitsAt(v.Slice(offset/8, (offset+width+7)/8), offset%8, width)
}

// bitAt is 0 or 1.
func bitAt[S string | []byte](s S, offset int) uint64 {
	if offset/8 >= len(s) {
		return 0
	}
	return uint64(s[offset/8]>>(7-offset%8)) & 1
}

// bitsAt reads width bits, at most 64, as a number.
func bitsAt[S string | []byte](s S, offset, width int) uint64 {
	n := uint64(0)
	for i := range width {
		n = n<<1 | bitAt(s, offset+i)
	}
	return n
}

// setBits writes the lowest width bits of n; b must be long enough.
func setBits(b []byte, offset, width int, n uint64) {
	for i := offset + width - 1; i >= offset; i-- {
		shift := 7 - i%8
		b[i/8] = b[i/8]&^(1<<shift) | byte(n&1)<<shift
		n >>= 1
	}
}

// bytesOf returns the bytes of a string, which must not be changed. Words are read from those without a copy.
func bytesOf(s string) []byte { return unsafe.Slice(unsafe.StringData(s), len(s)) }

// wordAt reads the eight bytes from an offset on, the first one as the lowest.
func wordAt(b []byte, i int) uint64 { return binary.LittleEndian.Uint64(b[i:]) }
