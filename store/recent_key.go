package store

// recentKey remembers the position of a key. The zero value remembers none.
type recentKey struct {
	name [120]byte // a copy, since the caller may reuse its buffer
	size int
	pos  uint64
}

// position is Store.positionIn. All its calls must be for databases that position their keys alike.
func (r *recentKey) position(s *Store, db int, key string) uint64 {
	if key == "" || len(key) > len(r.name) {
		return s.positionIn(db, key)
	}
	if string(r.name[:r.size]) != key {
		r.size, r.pos = copy(r.name[:], key), s.positionIn(db, key)
	}
	return r.pos
}

// recentKeys is for the writer, which looks a key up several times in a command, and a script several times more.
type recentKeys struct {
	ofClients recentKey
	reserved  [16]recentKey // by the first byte, which tells the hidden keys of a queue apart
}

// position is Store.positionIn.
func (r *recentKeys) position(s *Store, db *database, key string) uint64 {
	switch {
	case db.number < Databases:
		return r.ofClients.position(s, db.number, key)
	case db.isReserved() && s.head.hiddenBySlot(db.number) && key != "":
		return r.reserved[int(key[0])%len(r.reserved)].position(s, db.number, key)
	}
	return s.positionIn(db.number, key)
}
