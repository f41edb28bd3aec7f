package store

// recentKey remembers the position of the last key, because a write looks its key up several times
// and a script several times more. The zero value remembers none.
type recentKey struct {
	name [120]byte // a copy, since the caller may reuse its buffer
	size int
	pos  uint64
}

// position is Store.position.
func (r *recentKey) position(s *Store, key string) uint64 {
	if key == "" || len(key) > len(r.name) {
		return s.position(key)
	}
	if string(r.name[:r.size]) != key {
		r.size, r.pos = copy(r.name[:], key), s.position(key)
	}
	return r.pos
}
