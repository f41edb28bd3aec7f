package store

import (
	"io"

	"coordd/store/internal/trie"
)

// PartialSnapshot is a snapshot of which Store.ReadFrom leaves out some of the clients' keys, with
// one of them in memory at a time. The result differs from other replicas, so it is only for the
// state that a new cluster starts from.
type PartialSnapshot struct {
	io.Reader
	// Omit is called for each key that is not a lock, with its estimated size. It must clone a key to keep it.
	Omit func(db int, key string, bytes int64) bool
}

func (p PartialSnapshot) omits(db int, e *entry) bool {
	return p.Omit != nil && db < Databases && e.kind() != LockType && p.Omit(db, e.Name(), e.size())
}

// Orphans returns the keys of the database that a PartialSnapshot left out while they had attachments.
func (as Attachments) Orphans() (keys []string) {
	trie.Ascend(&as.tx.Reserved().db.keys, 0, func(_ uint64, e *entry) bool {
		if key, isRecord := recordOwner(e.Name()); isRecord && trie.Get(&as.tx.db.keys, as.tx.position(key), key) == nil {
			keys = append(keys, key)
		}
		return true
	})
	return keys
}
