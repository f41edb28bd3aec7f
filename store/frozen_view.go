package store

// View returns a read-only Tx for database 0, at the log time of Freeze. slotOf is the
// function that the store was made with. The Tx is valid until f is released.
func (f *Frozen) View(slotOf func(key string) uint16) *Tx {
	s := New(slotOf)
	s.head, s.made, s.group, s.slots = f.head, f.made, f.group, f.slots
	for i := range s.dbs {
		s.dbs[i].keys = f.keys[i]
	}
	return s.View(0)
}
