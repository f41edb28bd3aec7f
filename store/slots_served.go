package store

import "coordd/internal/slots"

// placement is a store's place among the groups of its cluster. It is the same on all replicas,
// and not part of a snapshot.
type placement struct {
	index   int
	initial slots.Set
}

// SetGroup tells the store the index of its group, from 0, and the slots that the group had when
// the cluster was created. The default is group 0 with all slots. It must be called before the
// first entry.
func (s *Store) SetGroup(index int, initial slots.Set) { s.group = &placement{index, initial} }

// Slots tells which hash slots the store's group owns, and which of those the running command may use.
// Mover changes them.
type Slots struct{ tx *Tx }

// Slots returns the slots of the store's group.
func (tx *Tx) Slots() Slots { return Slots{tx} }

// Group returns the index given to Store.SetGroup.
func (s Slots) Group() int { return s.tx.s.group.index }

// Owned returns the slots of the store's group, which the caller must not change. Unlike
// Served, it is also known before the group's first move, and ignores Within.
func (s Slots) Owned() *slots.Set {
	if served := s.tx.s.slots.served; served != nil {
		return served
	}
	return &s.tx.s.group.initial
}

// Owns reports whether a key is in the Owned slots.
func (s Slots) Owns(key string) bool { return s.Owned().Has(s.tx.s.slotOf(key)) }

// OwnsAll reports whether the group owns every slot.
func (s Slots) OwnsAll() bool { return *s.Owned() == allSlots }

// HadInitial reports whether the group had slots when the cluster was created.
func (s Slots) HadInitial() bool { return s.tx.s.group.initial != slots.Set{} }

// Purging reports whether released keys are still to be purged. Until then, counts of deadlines
// may include theirs.
func (s Slots) Purging() bool { return s.tx.s.slots.released != nil }

// LastGain returns the value of Tx.Changes when the group last gained slots, or 0.
func (s Slots) LastGain() uint64 { return s.tx.s.slots.arrived }

// Served returns the slots that the running command may use, which the caller must not
// change. The set is nil if the store is unrestricted.
func (s Slots) Served() (set *slots.Set, restricted bool) {
	if set = s.tx.turn.scope; set == nil {
		set = s.tx.s.slots.served
	}
	return set, set != nil
}

// Serves reports whether a key is in one of the Served slots.
func (s Slots) Serves(key string) bool {
	set, restricted := s.Served()
	return !restricted || set == &allSlots || set.Has(s.tx.s.slotOf(key))
}

// ServesAll reports whether the running command may use every slot.
func (s Slots) ServesAll() bool {
	set, restricted := s.Served()
	return !restricted || set == &allSlots
}

// Within calls f with Served narrowed to set, unless that leaves none, and returns the
// narrowed set. Len, Scan, Each, RandomKey, Flush and Swap then skip the other slots of
// the clients' databases.
func (s Slots) Within(set slots.Set, f func()) (covered slots.Set) {
	served := slots.All()
	if current, restricted := s.Served(); restricted {
		served = *current
	}
	if covered = set.Intersect(served); covered == (slots.Set{}) {
		return covered
	}
	t := s.tx.turn
	scope, partial := t.scope, t.partial
	t.scope, t.partial = keptSlots(covered), partial || covered != served
	f()
	t.scope, t.partial = scope, partial
	return covered
}

// Scoped reports whether the running command is inside Within.
func (s Slots) Scoped() bool { return s.tx.turn.scope != nil }
