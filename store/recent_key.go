package store

import "coordd/internal/features"

// recentKey remembers the position of a key. The zero value remembers none.
type recentKey struct {
	name     [104]byte // a copy, since the caller may reuse its buffer
	size, db int
	pos      uint64
}

// position is Store.positionIn.
func (r *recentKey) position(s *Store, db int, key string) uint64 {
	if len(key) > len(r.name) {
		return s.positionIn(db, key)
	}
	if r.db != db || string(r.name[:r.size]) != key {
		r.size, r.db, r.pos = copy(r.name[:], key), db, s.positionIn(db, key)
	}
	return r.pos
}

// recentKeys is for the writer, which looks a key up several times in a command, and a script several times more.
type recentKeys struct {
	ofClients recentKey
	hidden    [32]recentKey // by length and first byte, which tell apart those that a queue or a script needs
}

// position is Store.positionIn.
func (r *recentKeys) position(s *Store, db int, key string) uint64 {
	switch {
	case key == "":
	case db < Databases:
		return r.ofClients.position(s, db, key)
	case s.head.feature >= features.V3: // which changed the positions of hidden keys
		return r.hidden[(int(key[0])+len(key))%len(r.hidden)].position(s, db, key)
	}
	return s.positionIn(db, key)
}
