package rdb

import (
	"encoding/binary"
	"math"
)

// Append writes a payload with the value behind dst, which must be empty, and
// returns it: each type in its plainest form, which Redis turns into the form
// that it likes best when it loads it. The payload has the lowest RDB version, from
// Redis 7.0's up, that can hold the value.
func Append(dst []byte, v *Value) []byte { return (&writer{buf: dst}).payload(v) }

func (w *writer) payload(v *Value) []byte {
	w.require(usualVersion)
	w.value(v)
	return appendVersion(w.buf, w.version)
}

func (w *writer) value(v *Value) {
	switch v.Kind {
	case String:
		w.begin(stringForm)
		w.string(v.Text)
	case List, Set:
		w.begin(map[Kind]byte{List: listForm, Set: setForm}[v.Kind])
		w.length(uint64(len(v.Elems)))
		w.strings(v.Elems)
	case Hash:
		if len(v.Deadlines) > 0 {
			w.expiringHash(v)
			break
		}
		w.begin(hashForm)
		w.length(uint64(len(v.Elems) / 2))
		w.strings(v.Elems)
	case ZSet:
		w.begin(zsetForm)
		w.length(uint64(len(v.Elems)))
		for i, m := range v.Elems {
			w.string(m)
			w.fixed(math.Float64bits(v.Scores[i]))
		}
	case StreamKind:
		form, version := v.Stream.form()
		w.require(version)
		w.begin(form)
		w.stream(v.Stream, form)
	}
}

// begin writes the type of a value and, in a file, its key.
func (w *writer) begin(form byte) {
	w.byte(form)
	if w.file != nil {
		w.string(w.file.key)
	}
}

// writer appends the primitives of a value.
type writer struct {
	buf        []byte
	version    uint16 // the lowest RDB version whose readers understand buf
	backLength backLength
	file       *FileWriter // drains buf; nil for a payload
}

func (w *writer) require(version uint16) { w.version = max(w.version, version) }

func (w *writer) byte(b byte) { w.buf = append(w.buf, b) }

func (w *writer) length(n uint64) {
	switch {
	case n < 1<<6:
		w.byte(byte(n))
	case n < 1<<14:
		w.buf = binary.BigEndian.AppendUint16(w.buf, medium<<14|uint16(n))
	case n <= math.MaxUint32:
		w.byte(0x80)
		w.buf = binary.BigEndian.AppendUint32(w.buf, uint32(n))
	default:
		w.byte(0x81)
		w.buf = binary.BigEndian.AppendUint64(w.buf, n)
	}
}

func (w *writer) string(s string) {
	w.length(uint64(len(s)))
	for w.file != nil && len(w.buf)+len(s) > fileBuffer {
		n := max(0, fileBuffer-len(w.buf))
		w.buf, s = append(w.buf, s[:n]...), s[n:]
		w.file.flush()
	}
	w.buf = append(w.buf, s...)
}

func (w *writer) strings(all []string) {
	for _, s := range all {
		w.string(s)
	}
}

// fixed writes eight bytes, the lowest first.
func (w *writer) fixed(u uint64) { w.buf = binary.LittleEndian.AppendUint64(w.buf, u) }

// id writes an id as a key.
func (w *writer) id(id ID) {
	w.buf = binary.BigEndian.AppendUint64(w.buf, id.Millis)
	w.buf = binary.BigEndian.AppendUint64(w.buf, id.Seq)
}

func (w *writer) lengths(id ID) {
	w.length(id.Millis)
	w.length(id.Seq)
}
