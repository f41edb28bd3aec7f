package store

import (
	"slices"

	"coordd/internal/features"
	"coordd/store/internal/trie"
)

// A creations has 64 pages of 256 places: 128 kB when all are in use. Of a
// thousand keys made between WATCH and EXEC, one shares the place of a watched
// key with a probability of 6 %.
const (
	creationPages   = 64
	creationPage    = 256
	creationBuckets = creationPages * creationPage
)

// absent marks the versions of keys that are not there.
const absent = 1 << 63

// creations tell when a key was last made: a number of head.changes for all keys
// that share a place. It is what remains of a key that was made and removed, for
// WATCH, in a room that does not grow with such keys. A page is nil as long as it
// is empty.
type creations [creationPages]*[creationPage]uint64

// bucket is the place of a key of a client's database.
func bucket(db int, pos uint64) uint64 {
	const apart = 10 // bits: the same key of several databases has several places
	return (pos ^ uint64(db)<<apart) % creationBuckets
}

func (c *creations) at(place uint64) uint64 {
	if page := c[place/creationPage]; page != nil {
		return page[place%creationPage]
	}
	return 0
}

// LastCreation returns the number of the last change that has made a key of a client's database.
func (tx *Tx) LastCreation() (change uint64) {
	for _, page := range tx.s.made {
		if page != nil {
			change = max(change, slices.Max(page[:]))
		}
	}
	return change
}

// StoredKeys counts the keys of a database, including those that are due.
func (tx *Tx) StoredKeys(db int) int { return trie.Len(&tx.s.dbs[db].keys) }

// remade notes that a key was made, by a change of the given number.
func (s *Store) remade(db *database, pos, change uint64) {
	if db.number < Databases {
		s.made.set(&s.mine, bucket(db.number, pos), change)
		if s.slots.served != nil {
			s.slots.created.set(&s.mineBySlot, uint64(slotAt(pos)), change)
		}
	}
}

// noteSwapped notes that the keys of two databases were made in them, since a second swap or a deletion
// may remove them again. Many keys would fill most places anyway, so they are not visited.
func (tx *Tx) noteSwapped(other *Tx) {
	change := tx.nextVersion()
	keys := trie.Len(&tx.db.keys) + trie.Len(&other.db.keys)
	switch {
	case tx.FeatureVersion() < features.V6:
		tx.s.remadeAll(change)
	case tx.db.number >= Databases: // its keys cannot be watched
	case keys > creationBuckets:
		tx.s.remadeAll(change)
	default:
		for _, db := range []*database{tx.db, other.db} {
			trie.Ascend(&db.keys, 0, func(pos uint64, _ *entry) bool {
				tx.s.remade(db, pos, change)
				return true
			})
		}
	}
}

// remadeAll notes that any key may have been made.
func (s *Store) remadeAll(change uint64) {
	if s.slots.served != nil {
		s.createdIn(s.slots.served, change)
	}
	for i := range uint64(creationPages) {
		page := s.made.page(&s.mine, i)
		for j := range page {
			page[j] = change
		}
	}
}

func (c *creations) set(mine *uint64, place, change uint64) {
	c.page(mine, place/creationPage)[place%creationPage] = change
}

// page returns a page that no Frozen sees; mine has a bit for each such page.
func (c *creations) page(mine *uint64, i uint64) *[creationPage]uint64 {
	if bit := uint64(1) << i; *mine&bit == 0 {
		page := [creationPage]uint64{}
		if c[i] != nil {
			page = *c[i]
		}
		c[i] = &page
		*mine |= bit
	}
	return c[i]
}

// versionAbsent is the version of a key that is not there: 0 if none of its
// place was ever made.
func (s *Store) versionAbsent(db *database, pos uint64) uint64 {
	if db.number >= Databases {
		return 0
	}
	if change := s.made.at(bucket(db.number, pos)); change != 0 {
		return absent | change
	}
	return 0
}

// encode writes the places that are not empty, each by its distance to the one
// before.
func (c *creations) encode(w *encoder) {
	n := uint64(0)
	c.each(func(_, _ uint64) { n++ })
	w.Uint(n)
	next := uint64(0)
	c.each(func(place, change uint64) {
		w.Uint(place - next)
		w.Uint(change)
		next = place + 1
	})
}

// each visits the places that are not empty.
func (c *creations) each(f func(place, change uint64)) {
	for i, page := range c {
		if page == nil {
			continue
		}
		for j, change := range page {
			if change != 0 {
				f(uint64(i*creationPage+j), change)
			}
		}
	}
}

// decode reads what encode wrote.
func (c *creations) decode(d *decoder, mine *uint64, changes uint64) {
	n, next := d.Uint(), uint64(0)
	d.Demand(n <= creationBuckets, "too many creations")
	for ; n > 0 && d.Err == nil; n-- {
		gap, change := d.Uint(), d.Uint()
		d.Demand(gap < creationBuckets-next, "creations out of order")
		d.Demand(change != 0 && change <= changes, "creation out of range")
		if d.Err == nil {
			place := next + gap
			c.set(mine, place, change)
			next = place + 1
		}
	}
}
