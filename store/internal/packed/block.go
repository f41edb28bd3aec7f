// Package packed stores the elements of a collection in one string, and reads and edits them there.
//
// A block is a count followed by that many records. Numbers are varints, and a string is its length
// followed by its bytes. The text always comes from this package, so it is not validated.
//
// # Editing in place
//
// The first edit of a block copies its text into an allocation that the block owns. Later edits change
// that in place, so each invalidates the Block that it was called on. The strings that were read stay valid:
// they share the memory of a text that can no longer change, and are copies otherwise.
package packed

import (
	"encoding/binary"
	"strings"
	"unsafe"
)

// MaxBytes is the longest text of a Block. It is the allocator's largest size class.
const MaxBytes = 32 << 10

// maxFraming is the most that an edit adds besides the bytes of its strings.
const maxFraming = 2 * binary.MaxVarintLen64

// Block is a collection at the end of a text. What precedes it, such as its key, never changes.
type Block struct {
	text     string
	capacity uint16 // of the text's allocation if the block owns that, and otherwise 0
	count    uint16 // the offset of the count
	body     uint16 // the offset of the first record
	n        uint16
}

// Open returns the block that starts at an offset. It does not own its text.
func Open(text string, offset int) Block {
	r := Reader{text, offset}
	n := r.Uint()
	return Block{text: text, count: uint16(offset), body: uint16(r.Offset), n: uint16(n)}
}

// Owning returns b as the owner of its text. capacity must be what Capacity has returned for that text.
func (b Block) Owning(capacity int) Block {
	b.capacity = uint16(capacity)
	return b
}

// Capacity returns the size of the allocation that b owns, or 0.
func (b Block) Capacity() int { return int(b.capacity) }

// Clone returns a block that edits of b do not affect.
func (b Block) Clone() Block {
	if b.capacity == 0 {
		return b
	}
	return b.reallocate(len(b.text), b.text)
}

// Trimmed returns b without spare capacity, unless that is not worth a copy.
func (b Block) Trimmed() Block {
	if b.Capacity() <= len(b.text)+len(b.text)/5+16 { // more than rounding to a size class adds
		return b
	}
	return b.Clone()
}

// IsZero reports whether b is the zero value. An empty block is not.
func (b Block) IsZero() bool { return b.text == "" }

// Len returns the number of records.
func (b Block) Len() int { return int(b.n) }

// Text returns the whole text, and the offset at which the block starts. If b owns the text, edits change it from there on.
func (b Block) Text() (text string, offset int) { return b.text, int(b.count) }

// Fits reports whether the text stays within limit after an edit that adds strings of so many bytes.
// Every edit that adds some requires that for MaxBytes.
func (b Block) Fits(bytes, limit int) bool { return len(b.text)+bytes+maxFraming <= limit }

// stable returns a part of the text as a string that no edit changes.
func (b Block) stable(part string) string {
	if b.capacity == 0 {
		return part
	}
	return strings.Clone(part)
}

// reallocate returns b with the parts as its text, in a new allocation of at least so many bytes.
func (b Block) reallocate(capacity int, parts ...string) Block {
	var w strings.Builder
	w.Grow(capacity)
	for _, part := range parts {
		w.WriteString(part)
	}
	b.text, b.capacity = w.String(), uint16(w.Cap())
	return b
}

// allocation requires that b owns its text.
func (b Block) allocation() []byte { return unsafe.Slice(unsafe.StringData(b.text), b.capacity) }

// replace replaces the bytes [from, to).
func (b Block) replace(from, to int, with []byte) Block {
	size := len(b.text) - (to - from) + len(with)
	mostlyUnused := size < len(b.text) && size < b.Capacity()/3
	if size > b.Capacity() || mostlyUnused {
		return b.reallocate(size, b.text[:from], asString(with), b.text[to:])
	}
	all := b.allocation()
	if size != len(b.text) {
		copy(all[from+len(with):], b.text[to:])
	}
	copy(all[from:], with)
	b.text = asString(all[:size])
	return b
}

// splice replaces the bytes [from, to) by records, and changes the count by added.
func (b Block) splice(from, to int, records []byte, added int) Block {
	b = b.replace(from, to, records)
	if added == 0 {
		return b
	}
	b.n = uint16(b.Len() + added)
	if b.body == b.count+1 && b.n < 0x80 { // the count stays one byte long
		b.allocation()[b.count] = byte(b.n)
		return b
	}
	count := AppendUint(make([]byte, 0, binary.MaxVarintLen16), uint64(b.n))
	b = b.replace(int(b.count), int(b.body), count)
	b.body = b.count + uint16(len(count))
	return b
}

// asString does not copy, so the bytes must not change while the result is in use.
func asString(b []byte) string { return unsafe.String(unsafe.SliceData(b), len(b)) }

const (
	// usualRecords is how many offsets fit on the stack.
	usualRecords = 128
	// recordSize is enough for most records to be built on the stack.
	recordSize = 288
)

// appendOffsets appends the offsets of the records of a text. skip passes one record.
func appendOffsets(to []uint16, records string, skip func(text string, offset int) int) []uint16 {
	for offset := 0; offset < len(records); offset = skip(records, offset) {
		to = append(to, uint16(offset))
	}
	return to
}
