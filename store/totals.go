package store

import "coordd/store/internal/trie"

// Totals are sums over locks.
type Totals struct {
	Locks, LockHolders int
}

// AddTotals adds a page of keys to t. Its cursor works like Scan's. It takes constant time
// per key and allocates nothing.
func (tx *Tx) AddTotals(t *Totals, cursor uint64, count int) (next uint64) {
	return trie.Scan(&tx.db.keys, cursor, 1<<trie.PositionBits, count, func(e *entry) {
		if e.kind() != LockType {
			return
		}
		t.Locks++
		if e.compact() {
			t.LockHolders++
		} else {
			t.LockHolders += e.obj.self.Len()
		}
	})
}
