package store

import (
	"math"

	"coordd/internal/features"
	"coordd/internal/slots"
)

// NotServed is the WatchVersion of a key in a slot that the store does not serve.
const NotServed uint64 = math.MaxUint64

// WatchVersion returns a value for Unchanged, which stays valid when the key's slot moves to
// another store. For an absent key it is the number of the store's latest change.
func (tx *Tx) WatchVersion(key string) uint64 {
	switch {
	case !tx.Slots().Serves(key):
		return NotServed
	case tx.FeatureVersion() < features.V2 || tx.find(key) != nil:
		return tx.Version(key)
	}
	return absent | tx.s.head.changes
}

// Unchanged reports whether a key of a client's database has not been written since it had
// a WatchVersion or Version. It can be wrongly false for an absent key.
func (tx *Tx) Unchanged(key string, version uint64) bool {
	if tx.FeatureVersion() < features.V2 || tx.find(key) != nil {
		return tx.Version(key) == version
	}
	s, since := tx.s, version&^absent
	if wasPresent := version != 0 && version&absent == 0; wasPresent || since > s.head.changes {
		return false
	}
	// Either table can prove that the key was not created. Only the one by slot moves.
	pos := s.position(key)
	return max(s.made.at(bucket(tx.db.number, pos)), s.slots.arrived) <= since ||
		s.slots.served != nil && s.slots.created.at(uint64(slotAt(pos))) <= since
}

// createdIn notes that a change may have created any key of some slots.
func (s *Store) createdIn(set *slots.Set, change uint64) {
	for slot := range uint16(slots.Count) {
		if set.Has(slot) {
			s.slots.created.set(&s.mineBySlot, uint64(slot), change)
		}
	}
}
