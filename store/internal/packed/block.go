// Package packed stores a small collection in one string, and reads and edits it there.
//
// A block is a count followed by that many records. Numbers are varints, and a string is its length
// followed by its bytes. An edit makes a new string, so the strings that were read stay valid.
//
// The text always comes from this package, so it is not validated.
package packed

import (
	"encoding/binary"
	"strings"
	"unsafe"
)

// MaxBytes is the longest text of a Block.
const MaxBytes = 7 << 10

// maxFraming is the most that an edit adds besides the bytes of its strings.
const maxFraming = 2 * binary.MaxVarintLen64

// Block is a collection at the end of a text. What precedes it, such as its key, is kept by every edit.
type Block struct {
	text        string
	count, body uint16 // offsets of the count and of the first record
	n, edits    uint16
}

// Open returns the block that starts at an offset.
func Open(text string, offset int) Block {
	r := Reader{text, offset}
	n := r.Uint()
	return Block{text: text, count: uint16(offset), body: uint16(r.Offset), n: uint16(n)}
}

// IsZero reports whether b is the zero value. An empty block is not.
func (b Block) IsZero() bool { return b.text == "" }

// Len returns the number of records.
func (b Block) Len() int { return int(b.n) }

// Edits returns how often the text has been copied since Open.
func (b Block) Edits() int { return int(b.edits) }

// Text returns the whole text, and the offset at which the block starts.
func (b Block) Text() (text string, offset int) { return b.text, int(b.count) }

// HasRoom reports whether an edit may add strings of so many bytes. Every edit that adds some requires it.
func (b Block) HasRoom(bytes int) bool { return len(b.text)+bytes+maxFraming <= MaxBytes }

func (b Block) reader() Reader { return Reader{b.text, int(b.body)} }

// rebuild returns a block of n records, whose bytes are the parts.
func (b Block) rebuild(n int, parts ...string) Block {
	var buf [binary.MaxVarintLen16]byte
	count := binary.AppendUvarint(buf[:0], uint64(n))
	size := int(b.count) + len(count)
	for _, part := range parts {
		size += len(part)
	}
	var w strings.Builder
	w.Grow(size)
	w.WriteString(b.text[:b.count])
	w.Write(count)
	for _, part := range parts {
		w.WriteString(part)
	}
	return Block{text: w.String(), count: b.count, body: b.count + uint16(len(count)), n: uint16(n), edits: b.edits + 1}
}

// splice replaces the bytes [from, to) by record, and changes the count by added.
func (b Block) splice(from, to int, record []byte, added int) Block {
	return b.rebuild(b.Len()+added, b.text[b.body:from], asString(record), b.text[to:])
}

// asString does not copy, so the bytes must not change while the result is in use.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

// usualRecords is how many offsets fit on the stack.
const usualRecords = 128

// offsets appends those of the first n records. skip passes one record.
func (b Block) offsets(to []uint16, n int, skip func(text string, offset int) int) []uint16 {
	for offset := int(b.body); len(to) < n; offset = skip(b.text, offset) {
		to = append(to, uint16(offset))
	}
	return to
}

// eachBack visits the records [from, to) from the last, until visit returns false.
func (b Block) eachBack(from, to int, skip func(text string, offset int) int, visit func(offset int) bool) {
	offsets := b.offsets(make([]uint16, 0, usualRecords), to, skip)
	for i := to - 1; i >= from && visit(int(offsets[i])); i-- {
	}
}

// recordSize is enough for most records to be built on the stack.
const recordSize = 160
