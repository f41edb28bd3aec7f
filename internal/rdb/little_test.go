package rdb

import (
	"encoding/binary"
	"errors"
	"strings"
	"testing"
)

// squeezed is a compressed string: the start, of at most 32 bytes, its last two
// bytes some hundred times more, and the end.
func squeezed(start string, hundreds int, end string) string {
	const reference = "\xe0\xbf\x01" // 200 bytes, from two back
	packed := string([]byte{byte(len(start) - 1)}) + start + strings.Repeat(reference, hundreds) + string([]byte{byte(len(end) - 1)}) + end
	w := writer{buf: []byte{0xc3}}
	w.length(uint64(len(packed)))
	w.length(uint64(len(start) + 200*hundreds + len(end)))
	return string(w.buf) + packed
}

// sameFields is a stream of entries that have the master's field.
func sameFields(name string, entries int) string {
	p := newListpack()
	for _, n := range []int64{int64(entries), 0, 1} {
		p.int(n)
	}
	p.string(name)
	p.int(0)
	for i := range entries {
		for _, n := range []int64{sameFieldsFlag, int64(i), 0, 7, 4} {
			p.int(n)
		}
	}
	w := writer{buf: []byte{stream1Form, 1}}
	w.string(sixteen(1, 1))
	w.string(string(p.done()))
	w.length(uint64(entries))
	w.lengths(ID{uint64(entries), 1})
	w.length(0)
	return string(w.buf)
}

// A few bytes may stand for some elements, and not for as many as they like.
func TestLittleStaysLittle(t *testing.T) {
	head := func(numbers ...uint32) string {
		var b []byte
		for _, n := range numbers {
			b = binary.LittleEndian.AppendUint32(b, n)
		}
		return string(b)
	}
	for name, body := range map[string]func(hundreds int) string{
		"listpack": func(n int) string {
			return "\x12\x01\x02" + squeezed(head(uint32(200*n+9))+"\xff\xff\x80\x01", n, "\xff")
		},
		"ziplist": func(n int) string {
			return "\x0a" + squeezed(head(uint32(200*n+13), 0)+"\xff\xff\x02\x00", n, "\xff")
		},
		"intset": func(n int) string {
			return "\x0b" + squeezed(head(2, uint32(100*n+2))+"\x07\x00", n, "\x07\x00")
		},
		"stream": func(n int) string { return sameFields(strings.Repeat("f", 1000*n), n) },
	} {
		if _, err := Decode(payload(body(20)), testLimit); err != nil {
			t.Errorf("%s, some: %v", name, err)
		}
		if v, err := Decode(payload(body(2000)), testLimit); !errors.Is(err, ErrFormat) {
			t.Errorf("%s, many: %v, %d elements", name, err, len(v.Elems))
		}
	}
}
