package store

import (
	"coordd/store/internal/seq"
	"coordd/store/internal/trie"
)

// Totals are sums over locks and pools. A pool is a set or sorted set with PICK state or
// member deadlines.
type Totals struct {
	Locks, LockHolders int

	Pools, PoolMembers, PoolMembersDown, PoolTickets int
}

// AddTotals adds a page of keys to t. Its cursor works like Scan's. It takes constant time
// per key and allocates nothing.
func (tx *Tx) AddTotals(t *Totals, cursor uint64, count int) (next uint64) {
	return trie.Scan(&tx.db.keys, cursor, 1<<trie.PositionBits, count, func(e *entry) {
		switch e.kind() {
		case LockType:
			t.Locks++
			if e.compact() {
				t.LockHolders++
			} else {
				t.LockHolders += e.obj.self.Len()
			}
		case SetType, ZSetType:
			if n := e.obj.notes; n != nil && !n.empty() {
				t.Pools++
				t.PoolMembers += e.obj.self.Len()
				t.PoolMembersDown += n.marked
				t.PoolTickets += seq.Len(&n.tickets)
			}
		}
	})
}
