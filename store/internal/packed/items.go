package packed

import (
	"encoding/binary"
	"math/bits"
	"slices"
	"strconv"
)

// Items is a Block of the elements of a list. Indexes must be in range, and "to" is exclusive.
//
// A record starts with a varint. If that is even, it is twice the length of the bytes that follow.
// Otherwise its other bits are a zigzag integer, which the element is the decimal form of. A tag may come first; see Item.
type Items struct{ Block }

// Items views b as that.
func (b Block) Items() Items { return Items{b} }

// maxDigits is the length of the longest integer, with its sign.
const maxDigits = 20

// itemHead returns the varint that starts the record of v.
func itemHead(v string) uint64 {
	if i, ok := ParseInt(v); ok {
		if zigzag := uint64(i<<1 ^ i>>63); zigzag < 1<<63 {
			return zigzag<<1 | 1
		}
	}
	return uint64(len(v)) << 1
}

func isInt(head uint64) bool { return head&1 != 0 }

func intOf(head uint64) int64 { return int64(head>>2) ^ -int64(head>>1&1) }

// AppendItem appends the record of an element.
func AppendItem(b []byte, v string) []byte {
	head := itemHead(v)
	if b = AppendUint(b, head); isInt(head) {
		return b
	}
	return append(b, v...)
}

// ItemLen returns the length of an element's record.
func ItemLen(v string) int {
	head := itemHead(v)
	length := (bits.Len64(head|1) + 6) / 7
	if isInt(head) {
		return length
	}
	return length + len(v)
}

// skipItems returns the offset after n records.
func skipItems(text string, offset, n int) int {
	for ; n > 0; n-- {
		switch first := text[offset]; {
		case first&1 != 0:
			offset = skipNumber(text, offset)
		case first < 0x80:
			offset += 1 + int(first>>1)
		case text[offset+1] == tagMark[1]:
			offset = skipString(text, offset+len(tagMark))
			n++
		default:
			r := Reader{text, offset}
			length := int(r.Uint() >> 1)
			offset = r.Offset + length
		}
	}
	return offset
}

func skipItem(text string, offset int) int { return skipItems(text, offset, 1) }

// itemReader reads records that do not change.
type itemReader struct {
	Reader
	left   int    // how many items may still be read
	digits []byte // the unused rest of an allocation that integers share
}

func (r *itemReader) next() string {
	r.tag()
	head := r.Uint()
	r.left--
	if !isInt(head) {
		r.Offset += int(head >> 1)
		return r.Text[r.Offset-int(head>>1) : r.Offset]
	}
	if cap(r.digits) < maxDigits {
		digits := bits.Len64(head)/3 + 1 // a guess for those that follow
		r.digits = make([]byte, 0, maxDigits+r.left*digits)
	}
	text := strconv.AppendInt(r.digits, intOf(head), 10)
	r.digits = text[len(text):]
	return asString(text)
}

// span returns the bytes of the items [from, to).
func (s Items) span(from, to int) (start, end int) {
	if from == s.Len() {
		return len(s.text), len(s.text)
	}
	start = skipItems(s.text, int(s.body), from)
	if to == s.Len() {
		return start, len(s.text)
	}
	return start, skipItems(s.text, start, to-from)
}

// item reads the record in the bytes [start, end).
func (s Items) item(start, end int) string {
	r := Reader{s.text, start}
	r.tag()
	if head := r.Uint(); isInt(head) {
		return strconv.FormatInt(intOf(head), 10)
	}
	return s.stable(s.text[r.Offset:end])
}

// At returns item i.
func (s Items) At(i int) string { return s.item(s.span(i, i+1)) }

func (s Items) reader(from, to int) itemReader {
	start, end := s.span(from, to)
	return itemReader{Reader: Reader{Text: s.stable(s.text[start:end])}, left: to - from}
}

// Each visits [from, to) until f returns false, and reports whether it never did.
func (s Items) Each(from, to int, f func(v string) bool) bool {
	if from >= to {
		return true
	}
	for r := s.reader(from, to); r.More(); {
		if !f(r.next()) {
			return false
		}
	}
	return true
}

// EachBack is Each from the end.
func (s Items) EachBack(from, to int, f func(v string) bool) bool {
	if from >= to {
		return true
	}
	r := s.reader(from, to)
	offsets := appendOffsets(make([]uint16, 0, usualRecords), r.Text, skipItem)
	for i := len(offsets) - 1; i >= 0; i-- {
		r.Offset = int(offsets[i])
		if !f(r.next()) {
			return false
		}
	}
	return true
}

// Compare tells f for each item whether it is v, until f returns false. Unlike Each, it neither copies
// nor formats any.
func (s Items) Compare(v string, fromEnd bool, f func(equal bool) bool) {
	s.compare(recordWithin(MaxBytes, v), fromEnd, f)
}

// recordWithin returns the record of v, or "", which equals none, if v is longer than any item can be.
func recordWithin(longest int, v string) string {
	if len(v) > longest {
		return ""
	}
	return asString(AppendItem(nil, v))
}

// compare reports whether f never returned false.
func (s Items) compare(record string, fromEnd bool, f func(equal bool) bool) bool {
	records := s.text[s.body:]
	equals := func(start, end int) bool {
		r := Reader{records, start}
		r.tag()
		return end-r.Offset == len(record) && records[r.Offset:end] == record
	}
	if fromEnd {
		end := len(records)
		for _, start := range slices.Backward(appendOffsets(make([]uint16, 0, usualRecords), records, skipItem)) {
			if !f(equals(int(start), end)) {
				return false
			}
			end = int(start)
		}
		return true
	}
	for start, end := 0, 0; start < len(records); start = end {
		end = skipItem(records, start)
		if !f(equals(start, end)) {
			return false
		}
	}
	return true
}

// Insert adds v before item i, or at the end if i is Len.
func (s Items) Insert(i int, v Item) Block {
	at, _ := s.span(i, i)
	return s.splice(at, at, v.Append(make([]byte, 0, recordSize)), 1)
}

// Replace overwrites item i, and drops its tag.
func (s Items) Replace(i int, v string) (b Block, old string) {
	start, end := s.span(i, i+1)
	old = s.item(start, end)
	return s.splice(start, end, AppendItem(make([]byte, 0, recordSize), v), 0), old
}

// Remove deletes item i.
func (s Items) Remove(i int) (b Block, old string) {
	start, end := s.span(i, i+1)
	old = s.item(start, end)
	return s.splice(start, end, nil, -1), old
}

// RemoveEach deletes the items at descending indexes, and passes each to removed. It walks the text once.
func (s Items) RemoveEach(descending []int, removed func(v string)) Block {
	offsets := appendOffsets(make([]uint16, 0, usualRecords), s.text[s.body:], skipItem)
	for _, i := range descending {
		start := int(s.body) + int(offsets[i])
		end := skipItem(s.text, start)
		removed(s.item(start, end))
		s.Block = s.splice(start, end, nil, -1)
	}
	return s.Block
}

// Keep deletes all but [from, to), and passes those items to removed, unless that is nil.
func (s Items) Keep(from, to int, removed func(v string)) Block {
	to = max(from, to)
	start, end := s.span(from, to)
	if removed != nil {
		s.visit(s.text[s.body:start], from, removed)
		s.visit(s.text[end:], s.Len()-to, removed)
	}
	b := s.Block
	if to < s.Len() {
		b = b.splice(end, len(b.text), nil, to-s.Len())
	}
	if from > 0 {
		b = b.splice(int(b.body), int(b.body)+start-int(s.body), nil, -from)
	}
	return b
}

// visit passes n records of the text to f.
func (s Items) visit(records string, n int, f func(v string)) {
	for r := (itemReader{Reader: Reader{Text: s.stable(records)}, left: n}); r.More(); {
		f(r.next())
	}
}

// joinItems returns a block of n items without a prefix, from their records.
func joinItems(n int, records, more string) Block {
	count := AppendUint(make([]byte, 0, binary.MaxVarintLen16), uint64(n))
	b := Block{body: uint16(len(count)), n: uint16(n)}
	return b.reallocate(len(count)+len(records)+len(more), asString(count), records, more)
}
