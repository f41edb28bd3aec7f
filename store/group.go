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

// Group returns the index given to SetGroup.
func (tx *Tx) Group() int { return tx.s.group.index }

// OwnedSlots returns the slots of the store's group, which the caller must not change. Unlike
// Slots, it is also known before the group's first move, and ignores Within.
func (tx *Tx) OwnedSlots() *slots.Set {
	if served := tx.s.slots.served; served != nil {
		return served
	}
	return &tx.s.group.initial
}

// Owns reports whether a key is in OwnedSlots.
func (tx *Tx) Owns(key string) bool { return tx.OwnedSlots().Has(tx.s.slotOf(key)) }

// OwnsAll reports whether OwnedSlots is every slot.
func (tx *Tx) OwnsAll() bool { return *tx.OwnedSlots() == allSlots }

// HadInitialSlots reports whether the group had slots when the cluster was created.
func (tx *Tx) HadInitialSlots() bool { return tx.s.group.initial != slots.Set{} }

// Purging reports whether released keys are still to be purged. Until then, counts of deadlines
// may include theirs.
func (tx *Tx) Purging() bool { return tx.s.slots.released != nil }

// LastGain returns the value of Changes when the group last gained slots, or 0.
func (tx *Tx) LastGain() uint64 { return tx.s.slots.arrived }
