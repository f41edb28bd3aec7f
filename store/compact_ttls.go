package store

import (
	"math"

	"coordd/store/internal/dict"
	"coordd/store/internal/packed"
)

// maxTimedFields is the most fields of a compact hash that has deadlines. It is low because a write
// must decode them all.
const maxTimedFields = 16

// packedTTLs has the deadlines of a compact hash, which are all on one clock: that clock, the first
// deadline, the last or 0 if a field has none, and for each field 0 or one more than its distance to the first.
type packedTTLs string

// appendFieldTTLs appends the packedTTLs of a hash as a string, unless it cannot have any. Hidden hashes
// and leased fields are excluded, since the code for those reads their notes.
func appendFieldTTLs(b []byte, h *Hash, db *database) (_ []byte, ok bool) {
	if db.number >= Databases || len(h.list) > maxTimedFields {
		return b, false
	}
	var deadlines [maxTimedFields]int64
	clock := dict.At(&h.notes.deadlines, 0).Value.Clock
	first, last, timed := int64(math.MaxInt64), int64(0), 0
	for i, f := range h.list {
		if e := h.MemberExpiry(f.name); e.At > 0 && e.Clock == clock {
			deadlines[i], first, last, timed = e.At, min(first, e.At), max(last, e.At), timed+1
		}
	}
	if timed != h.MemberDeadlines() || clock != LogClock && clock != WallClock {
		return b, false
	}
	if timed < len(h.list) {
		last = 0
	}
	ttls := packed.AppendInt(packed.AppendInt(append(make([]byte, 0, 64), byte(clock)), first), last)
	for _, at := range deadlines[:len(h.list)] {
		ttls = packed.AppendUint(ttls, uint64(max(at-first, -1)+1))
	}
	return append(packed.AppendUint(b, uint64(len(ttls))), ttls...), true
}

// packedTTLs is for an entry with timedHashMarker.
func (e *entry) packedTTLs() packedTTLs {
	r := packed.Reader{Text: e.value()}
	return packedTTLs(r.Next())
}

// open returns the deadlines as entry.compactDeadlines does, and a reader of those of the fields.
func (p packedTTLs) open() (first, last Expiry, fields packed.Reader) {
	r := packed.Reader{Text: string(p)}
	first = Expiry{Clock(r.Uint()), r.Int()}
	if at := r.Int(); at != 0 {
		last = Expiry{first.Clock, at}
	}
	return first, last, r
}

// each visits the fields that have a deadline, by their indexes.
func (p packedTTLs) each(f func(i int, e Expiry)) {
	first, _, fields := p.open()
	for i := 0; fields.More(); i++ {
		if distance := fields.Uint(); distance != 0 {
			f(i, Expiry{first.Clock, first.At + int64(distance-1)})
		}
	}
}

func (p packedTTLs) unpack(fields []field) *notes {
	n := &notes{}
	p.each(func(i int, e Expiry) { n.setDeadline(fields[i].name, e) })
	first, _, _ := p.open()
	n.indexed[first.Clock] = first.At // compaction leaves the index alone
	return n
}

// MemberExpiry returns when a field expires.
func (h *Hash) MemberExpiry(field string) (found Expiry) {
	if h.packedTTLs == "" {
		return h.timed.MemberExpiry(field)
	}
	wanted := h.packed.Pairs().Index(field)
	h.packedTTLs.each(func(i int, e Expiry) {
		if i == wanted {
			found = e
		}
	})
	return found
}

// MemberDeadline is MemberExpiry without the clock; 0 means never.
func (h *Hash) MemberDeadline(field string) int64 { return h.MemberExpiry(field).At }

// MemberDeadlines counts the fields that have a deadline.
func (h *Hash) MemberDeadlines() (n int) {
	if h.packedTTLs == "" {
		return h.timed.MemberDeadlines()
	}
	h.packedTTLs.each(func(int, Expiry) { n++ })
	return n
}
