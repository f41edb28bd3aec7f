package store

import (
	"coordd/internal/slots"
	"coordd/store/internal/trie"
)

// A restricted store's snapshot has one more section after its last database:
//
//	slotSection, served slots, creations by slot, last arrival
//	for the staged and the released data: 0, or 1, slots, times, databases, 0
const slotSection = 127

func (st *slotState) encode(w *encoder) {
	w.Uint(slotSection)
	w.String(st.served.String())
	st.created.encode(w)
	w.Uint(st.arrived)
	for _, data := range []*slotData{st.staged, st.released} {
		w.Bool(data != nil)
		if data == nil {
			continue
		}
		w.String(data.slots.String())
		for _, ms := range data.times() {
			w.Int(*ms)
		}
		for i := range data.dbs {
			encodeDatabase(w, i, new(trie.ReadOnly(&data.dbs[i].keys)))
		}
		w.Uint(noMore)
	}
}

func (d *slotData) times() []*int64 {
	return []*int64{&d.lease, &d.began, &d.shift[LeaseClock], &d.shift[LogClock]}
}

func (s *Store) decodeSlots(d *decoder, keep entryFilter) {
	s.slots.served = keptSlots(d.slots())
	s.slots.created.decode(d, &s.mineBySlot, s.head.changes)
	s.slots.arrived = d.Uint()
	d.staged = true
	s.slots.staged = s.decodeSlotData(d, keep)
	d.staged = false
	s.slots.released = s.decodeSlotData(d, keep)
}

func (s *Store) decodeSlotData(d *decoder, keep entryFilter) *slotData {
	if !d.Bool() {
		return nil
	}
	data := newSlotData(d.slots())
	d.Demand(data.slots.Intersect(*s.slots.served).Len() == 0, "moving slots are served")
	for _, ms := range data.times() {
		*ms = d.Int()
	}
	d.Demand(s.decodeInto(&data.dbs, d, keep) == noMore, "databases out of order")
	return data
}

func (d *decoder) slots() slots.Set {
	set, err := slots.Parse(d.String())
	if err != nil {
		d.Fail(err)
	}
	return set
}
