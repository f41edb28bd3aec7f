package store

// A large value need not be serialized for a Scratch on a node that has a replica of its store. The Scratch
// gets a copy-on-write clone, and its patch costs only as much as has changed.

// Loan is such a clone. It has no reservations or attachments, which Copies.ExportHidden copies.
type Loan struct{ entry entry }

// Lendable reports whether a key is worth a Loan and can have one. Deadlines inside a value would have to be
// converted one by one.
func (c Copies) Lendable(key string) bool {
	const large = 16 << 10
	_, e := c.tx.peek(key)
	return e != nil && (e.obj == nil || e.obj.notes == nil && e.firstCompactDeadline().At == 0 && e.obj.window() == nil) && c.tx.Memory(key, 8) > large
}

// Lend clones a key if it is Lendable and still has a version. Writer only, between entries.
func (s *Store) Lend(db int, key string, version uint64) (l Loan, ok bool) {
	tx := s.View(0).On(db)
	defer tx.View().Release()
	_, e := tx.peek(key)
	if e == nil || e.version != version || !tx.Copies().Lendable(key) {
		return l, false
	}
	if e.compact() {
		e = new(e.unindexed(0))
	} else if e.obj != nil {
		e.obj.epoch = s.epoch - 1 // the groups of a stream point to it, so the next write must replace it
	}
	return Loan{e.asPaged(0).copyAs(key, 0)}, true
}

// Borrow adds a clone of a Loan, after Import of what Copies.ExportHidden has returned for its key. The Loan stays
// as it is, so each run of a command can borrow it.
func (s *Scratch) Borrow(db int, l Loan) {
	tx, e := &s.txs[db], l.entry.copyAs(l.entry.Name(), s.epoch)
	if e.setStamp(0); e.deadline != 0 && !e.absolute() {
		shifted := head{offsets: [numClocks]int64{WallClock: s.imports[DBKey{db, e.Name()}].shift.log}}
		e.deadline = shifted.convert(e.expiry(), WallClock)
	}
	s.head.changes = max(s.head.changes, e.version)
	keyPart{Tx: tx, key: e.Name()}.install(&e, false)
}
