package packed

import (
	"encoding/binary"
	"math"
	"math/bits"
)

// AppendUint appends an unsigned varint.
func AppendUint(b []byte, u uint64) []byte { return binary.AppendUvarint(b, u) }

// AppendInt appends a zigzag varint.
func AppendInt(b []byte, i int64) []byte { return binary.AppendVarint(b, i) }

// AppendFloat reverses the bytes, so that round numbers, whose mantissa ends in zeros, are short.
func AppendFloat(b []byte, f float64) []byte {
	return AppendUint(b, bits.ReverseBytes64(math.Float64bits(f)))
}

// AppendString appends a string with its length.
func AppendString(b []byte, s string) []byte { return append(AppendUint(b, uint64(len(s))), s...) }

// Reader reads what the Append functions have written. Its strings share the text's memory.
type Reader struct {
	Text   string
	Offset int
}

// More reports whether any text is left.
func (r *Reader) More() bool { return r.Offset < len(r.Text) }

// Uint is the inverse of AppendUint.
func (r *Reader) Uint() (u uint64) {
	for shift := uint(0); ; shift += 7 {
		b := r.Text[r.Offset]
		r.Offset++
		u |= uint64(b&0x7f) << (shift & 63)
		if b < 0x80 {
			return u
		}
	}
}

// Int is the inverse of AppendInt.
func (r *Reader) Int() int64 {
	u := r.Uint()
	return int64(u>>1) ^ -int64(u&1)
}

// Float is the inverse of AppendFloat.
func (r *Reader) Float() float64 { return math.Float64frombits(bits.ReverseBytes64(r.Uint())) }

// Next is the inverse of AppendString.
func (r *Reader) Next() string {
	n := int(r.Uint())
	r.Offset += n
	return r.Text[r.Offset-n : r.Offset]
}

// MaxWord is the longest string that can be searched for, or passed in a search. Its length takes one byte.
const MaxWord = 127

// skipWord returns the offset after a string of up to MaxWord bytes.
func skipWord(text string, offset int) int { return offset + 1 + int(text[offset]) }

// isWord reports whether the string of up to MaxWord bytes in [from, to) is word. Names in a
// collection tend to differ at their ends, so the last byte spares most comparisons.
func isWord(text string, from, to int, word string) bool {
	return to-from-1 == len(word) && (word == "" || text[to-1] == word[len(word)-1] && text[from+1:to] == word)
}

func skipString(text string, offset int) int {
	if text[offset] <= MaxWord {
		return skipWord(text, offset)
	}
	r := Reader{text, offset}
	r.Next()
	return r.Offset
}

func skipNumber(text string, offset int) int {
	for text[offset] >= 0x80 {
		offset++
	}
	return offset + 1
}

// ParseInt reads a decimal int64 that is written the one canonical way, so that
// printing it gives s again.
func ParseInt(s string) (v int64, ok bool) {
	digits := s
	negative := s != "" && s[0] == '-'
	if negative {
		digits = s[1:]
	}
	if digits == "" || len(digits) > 19 || digits[0] == '0' && s != "0" {
		return 0, false
	}
	var u uint64 // 19 digits fit
	for i := range len(digits) {
		d := digits[i] - '0'
		if d > 9 {
			return 0, false
		}
		u = u*10 + uint64(d)
	}
	switch {
	case negative && u <= 1<<63:
		return -int64(u), true
	case !negative && u < 1<<63:
		return int64(u), true
	}
	return 0, false
}
