package store

import "coordd/internal/features"

// From feature version 5, a patch also says what a command has done to a key besides changing it, so that
// CHANGES, the key's stamp and CacheStats are as if it had run in the key's own store.

// Bits of copies and patches, above those of their parts.
const (
	withUse     = 1 << 48 // the store wants a keyUse; the patch has one
	withChanges = 1 << 49 // the key is watched; the patch lists its changes
)

const (
	// maxListed is the most bytes of changes that the patches of a command list. For the keys beyond
	// that, their store compares the values.
	maxListed = 4 << 20
	// maxPatchTouches bounds the work of replaying a loop.
	maxPatchTouches = 1000
)

// keyUse counts the accesses to one key of a Scratch.
type keyUse struct {
	hits, misses  uint64
	reads, writes uint64 // that update the stamp
	// The arguments of SetUsage, which preceded those.
	isSet      bool
	idle, freq int64
}

// usedKey names a key by its position, which is all that a miss knows.
type usedKey struct {
	db  int
	pos uint64
}

// useOf returns the counts of a key. The store must be a Scratch.
func (tx *Tx) useOf(pos uint64) *keyUse {
	key := usedKey{tx.db.number, pos}
	if tx.s.uses[key] == nil {
		tx.s.uses[key] = &keyUse{}
	}
	return tx.s.uses[key]
}

// wantedEffects returns the bits for a copy of a key.
func (tx *Tx) wantedEffects(key string) uint64 {
	switch {
	case tx.FeatureVersion() < features.V5:
		return 0
	case tx.watched(key):
		return withUse | withChanges
	}
	return withUse
}

// keyEffects is that part of a patch.
type keyEffects struct {
	bits    uint64
	use     keyUse
	changes []Change
}

// effectsOn returns those since Mark that the key's store wants.
func (s *Scratch) effectsOn(key DBKey, isChanged bool) (e keyEffects) {
	wanted := s.imports[key].wanted
	if use := s.uses[usedKey{key.DB, s.position(key.Key)}]; use != nil {
		e.bits, e.use = wanted&withUse, *use
	}
	if wanted&withChanges == 0 || !isChanged {
		return e
	}
	if s.changes == nil {
		s.changes = map[DBKey][]Change{}
		for _, c := range s.turn.changes {
			s.changes[DBKey{c.DB, c.Key}] = append(s.changes[DBKey{c.DB, c.Key}], c)
		}
	}
	size := s.listed
	for _, c := range s.changes[key] {
		if size += changeOverhead + len(c.Member) + len(c.Value); size > maxListed || c.Kind == Dropped {
			return e
		}
	}
	e.bits, e.changes, s.listed = e.bits|withChanges, s.changes[key], size
	delete(s.changes, key)
	return e
}

func (e *keyEffects) encode(w *encoder) {
	if u := &e.use; e.bits&withUse != 0 {
		w.Ints(int64(u.hits), int64(u.misses), int64(u.reads), int64(u.writes), u.idle, u.freq)
		w.Bool(u.isSet)
	}
	if e.bits&withChanges == 0 {
		return
	}
	w.Uint(uint64(len(e.changes)))
	for _, c := range e.changes {
		w.Byte(byte(c.Kind))
		w.Byte(byte(c.Type))
		w.Bool(c.HasMember)
		w.String(c.Member)
		w.String(c.Value)
		w.Float(c.Score)
	}
}

func (d *decoder) keyEffects(bits uint64, key DBKey) keyEffects {
	e := keyEffects{bits: bits}
	if bits&withUse != 0 {
		e.use = keyUse{hits: uint64(d.Int()), misses: uint64(d.Int()), reads: uint64(d.Int()), writes: uint64(d.Int()), idle: d.Int(), freq: d.Int(), isSet: d.Bool()}
	}
	if bits&withChanges != 0 {
		for n := d.Uint(); n > 0 && d.Err == nil; n-- {
			e.changes = append(e.changes, Change{ChangeKind(d.Byte()), Type(d.Byte()), d.Bool(), key.DB, key.Key, d.String(), d.String(), d.Float()})
		}
	}
	return e
}

// replayUse follows the patch of a key. It may run in a view.
func (tx *Tx) replayUse(key string, u keyUse) {
	tx.s.access.hits.Add(u.hits * tx.countable())
	tx.s.access.misses.Add(u.misses * tx.countable())
	if u.isSet {
		tx.SetUsage(key, u.idle, u.freq)
	}
	defer tx.SetNoTouch(tx.SetNoTouch(false)) // the Scratch has seen to that
	pos, e := tx.peek(key)
	for i := uint64(0); e != nil && i < min(u.writes+u.reads, maxPatchTouches); i++ {
		tx.use(pos, e, i < u.writes)
	}
}
