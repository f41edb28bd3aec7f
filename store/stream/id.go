package stream

import (
	"cmp"
	"math"

	"coordd/store/codec"
)

// ID is the id of an entry of a stream: its time in ms, and a number
// among the entries of that time. The zero value is before every entry.
type ID struct{ Millis, Seq uint64 }

// MaxID is the last id there can be.
var MaxID = ID{math.MaxUint64, math.MaxUint64}

// Compare is negative when id is before other, 0 when they are equal.
func (id ID) Compare(other ID) int {
	return cmp.Or(cmp.Compare(id.Millis, other.Millis), cmp.Compare(id.Seq, other.Seq))
}

// Before tells whether id is before other.
func (id ID) Before(other ID) bool {
	return id.Millis < other.Millis || id.Millis == other.Millis && id.Seq < other.Seq
}

// Next is the id behind this one; the zero value and false when it is the last.
func (id ID) Next() (ID, bool) {
	switch {
	case id.Seq < math.MaxUint64:
		return ID{id.Millis, id.Seq + 1}, true
	case id.Millis < math.MaxUint64:
		return ID{id.Millis + 1, 0}, true
	}
	return ID{}, false
}

// Previous is the id before this one; the last of all and false when it is the
// first.
func (id ID) Previous() (ID, bool) {
	switch {
	case id.Seq > 0:
		return ID{id.Millis, id.Seq - 1}, true
	case id.Millis > 0:
		return ID{id.Millis - 1, math.MaxUint64}, true
	}
	return MaxID, false
}

// Encode writes the ID.
func (id ID) Encode(e *codec.Encoder) {
	e.Uint(id.Millis)
	e.Uint(id.Seq)
}

// DecodeID reads what ID.Encode has written.
func DecodeID(d *codec.Decoder) ID { return ID{d.Uint(), d.Uint()} }
