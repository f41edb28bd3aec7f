package store

import "coordd/internal/slots"

// Mover changes which slots a store serves. The destination of a move calls Stage, Load and
// Activate, and the source Release and Purge. None of them touches a key or emits a keyspace event.
// They require FeatureV2, and the caller is responsible for their order.
type Mover struct{ s *Store }

// Mover ends the running command, as Done does, and returns the store's Mover.
func (tx *Tx) Mover() Mover {
	tx.mustWrite()
	tx.Done()
	return Mover{tx.s}
}

// Restrict makes an unrestricted store serve only set, in which all its keys must be.
func (m Mover) Restrict(set slots.Set) {
	m.s.slots.served = &set
	latest := m.s.slots.arrived
	m.s.made.each(func(_, change uint64) { latest = max(latest, change) })
	m.s.createdIn(&set, latest)
}

// Stage prepares to Load slots that are not served, and discards what was staged before.
func (m Mover) Stage(set slots.Set) {
	m.s.slots.staged = newSlotData(set)
	m.s.slots.staged.began = m.s.head.now
	m.s.deadlinesChanged()
}

// Discard drops the staged data.
func (m Mover) Discard() {
	m.s.slots.staged = nil
	m.s.deadlinesChanged()
}

// leaseGrace is how long (ms) leases keep running while no store serves their slot.
const leaseGrace = 500

// Activate serves the staged slots. Their leases could not be renewed since the release,
// so a long pause counts as an outage, which extends every lease in the store.
func (m Mover) Activate() {
	s, staged := m.s, m.s.slots.staged
	if outage := s.head.reading(LeaseClock) - staged.lease - leaseGrace; outage > 0 {
		s.head.offsets[LeaseClock] -= outage
		s.nextOffsets[LeaseClock] -= outage
	}
	s.slots.staged = nil
	m.serve(staged)
}

func (m Mover) serve(data *slotData) {
	s := m.s
	for i := range Databases {
		eachAttachment(i, &data.dbs[reserved+i].keys, s.txs[0].Attachments().index)
	}
	s.txs[0].Done()
	for i := range s.dbs {
		s.merge(&s.dbs[i], &data.dbs[i])
	}
	served := s.slots.served.Union(*data.slots)
	s.slots.served, s.slots.arrived = &served, s.txs[0].nextVersion()
	s.deadlinesChanged()
}

// Release stops serving slots and sets their keys aside, where only a SlotExporter sees them.
func (m Mover) Release(set slots.Set) {
	s, released := m.s, newSlotData(set)
	released.lease = s.head.reading(LeaseClock)
	for i := range Databases {
		released.dbs[i].keys = s.dbs[i].cut(&set)
		released.dbs[reserved+i].keys = s.cutReserved(&s.dbs[reserved+i], &set)
		s.dbs[i].stale = 1 << i
		eachAttachment(i, &released.dbs[reserved+i].keys, s.txs[0].Attachments().unindex)
	}
	s.txs[0].Done()
	served := s.slots.served.Minus(set)
	s.slots.served, s.slots.released = &served, released
	s.deadlinesChanged()
}

// Reclaim reverts Release. It visits every released key.
func (m Mover) Reclaim() {
	released := m.s.slots.released
	for cursor := m.Purge(0); cursor != 0; {
		cursor = m.Purge(cursor)
	}
	data := newSlotData(*released.slots)
	for i := range data.dbs {
		data.dbs[i].keys = sharedTrie(released.dbs[i].keys.root)
		data.dbs[i].buildIndexes()
	}
	m.serve(data)
}

// The work of one Purge, in visited keys.
const (
	purgeBudget  = 1 << 15
	deadlineCost = 16
)

// Purge does a bounded part of deleting the released keys, which is to remove their deadlines
// from the indexes. Its cursor works like Scan's.
func (m Mover) Purge(cursor uint64) (next uint64) {
	s, budget := m.s, purgeBudget
	defer s.deadlinesChanged()
	for db, from := cursor>>positionBits, cursor%(1<<positionBits); db < Databases; db, from = db+1, 0 {
		indexes := &database{} // none are left after a flush or a restore
		for i := range Databases {
			if s.dbs[i].stale == 1<<db {
				indexes = &s.dbs[i]
			}
		}
		s.slots.released.dbs[db].keys.ascend(from, func(pos uint64, e *entry) bool {
			if budget <= 0 && pos != from {
				next = db<<positionBits | pos
				return false
			}
			budget, from = budget-1, pos
			indexes.eachDeadline(pos, e, func(index *deadlines, ms int64, pos uint64) {
				budget -= deadlineCost
				index.remove(ms, pos)
			})
			return true
		})
		if next != 0 {
			return next
		}
	}
	s.slots.released = nil
	return 0
}

// dropStale removes the earliest deadline if it belongs to a released key. Replicas differ
// in which of those they still have, so it must not count as an expiry.
func (s *Store) dropStale(first firstDeadline) bool {
	if s.slots.released == nil || first.db.number >= Databases {
		return false
	}
	index := &first.db.due[first.clock]
	if first.inside {
		index = &first.db.lapses[first.clock]
	}
	before := index.n
	for index.n > 0 {
		d := index.first()
		if !s.slots.released.slots.Has(slotAt(d.pos)) || !s.head.reached(Expiry{first.clock, d.ms}) {
			break
		}
		index.remove(d.ms, d.pos)
	}
	return index.n < before
}

// reading is the current time on a clock.
func (h *head) reading(c Clock) int64 { return h.now + h.offsets[c] }
