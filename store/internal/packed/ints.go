package packed

import (
	"encoding/binary"
	"math/bits"
	"sort"
	"unsafe"
)

// Ints is a Block of distinct integers in ascending order. They are little-endian and have the same
// width, which allows a binary search. That width follows from the length of the text.
type Ints struct{ Block }

// Ints views b as that.
func (b Block) Ints() Ints { return Ints{b} }

// AppendInts appends the block of distinct, ascending integers.
func AppendInts(b []byte, values []int64) []byte {
	b = AppendUint(b, uint64(len(values)))
	if len(values) == 0 {
		return b
	}
	width := max(widthOf(values[0]), widthOf(values[len(values)-1]))
	for _, v := range values {
		b = appendFixed(b, v, width)
	}
	return b
}

// widthOf returns the bytes that v needs, with its sign.
func widthOf(v int64) int { return bits.Len64(uint64(v^v>>63))/8 + 1 }

func appendFixed(b []byte, v int64, width int) []byte {
	return binary.LittleEndian.AppendUint64(b, uint64(v))[:len(b)+width]
}

// load returns the first eight bytes of a text, as a little-endian number.
func load(text string) uint64 {
	return binary.LittleEndian.Uint64(unsafe.Slice(unsafe.StringData(text), len(text)))
}

// width is 0 for an empty block.
func (s Ints) width() int { return (len(s.text) - int(s.body)) / max(s.Len(), 1) }

// at reads the eight bytes that end with integer i, if the text has them.
func (s *Ints) at(i, width int) int64 {
	end := int(s.body) + (i+1)*width
	if end >= 8 {
		return int64(load(s.text[end-8:])) >> (64 - 8*width)
	}
	v := int64(int8(s.text[end-1]))
	for at := end - 2; at >= end-width; at-- {
		v = v<<8 | int64(s.text[at])
	}
	return v
}

// find returns the bytes of v, or the empty range where it belongs.
func (s Ints) find(v int64) (from, to int) {
	width := s.width()
	i := sort.Search(s.Len(), func(i int) bool { return s.at(i, width) >= v })
	from = int(s.body) + i*width
	if i < s.Len() && s.at(i, width) == v {
		return from, from + width
	}
	return from, from
}

// Has reports whether v is in the block.
func (s Ints) Has(v int64) bool {
	from, to := s.find(v)
	return from < to
}

// At returns integer i, which must be in range.
func (s Ints) At(i int) int64 { return s.at(i, s.width()) }

// Each visits all integers until f returns false.
func (s Ints) Each(f func(v int64) bool) {
	width := s.width()
	for i := 0; i < s.Len() && f(s.at(i, width)); i++ {
	}
}

// GrowthFor returns the most bytes that Add adds for v. Block.Fits must allow them.
func (s Ints) GrowthFor(v int64) int { return max(0, widthOf(v)-s.width()) * s.Len() }

// Add inserts v, which is not in the block.
func (s Ints) Add(v int64) Block {
	width := max(s.width(), widthOf(v))
	if width > s.width() {
		wider := make([]byte, 0, s.Len()*width+8)
		s.Each(func(v int64) bool {
			wider = appendFixed(wider, v, width)
			return true
		})
		s.Block = s.splice(int(s.body), len(s.text), wider, 0)
	}
	at, _ := s.find(v)
	return s.splice(at, at, appendFixed(make([]byte, 0, 8), v, width), 1)
}

// Remove deletes v, if it exists.
func (s Ints) Remove(v int64) (b Block, removed bool) {
	from, to := s.find(v)
	if from == to {
		return s.Block, false
	}
	return s.splice(from, to, nil, -1), true
}
