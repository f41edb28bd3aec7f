package block

import (
	blockstate "coordd/commands/state/block"
	"coordd/commands/trait"
	"coordd/store"
)

// BlockingKeys counts the keys that this node's clients are blocked on, and those among
// them whose deletion unblocks a client.
func (b *Blocker) BlockingKeys() (total, onDeletion int) {
	all, streams := map[store.DBKey]bool{}, map[store.DBKey]bool{}
	b.mu.Lock() // also keeps the sleepers' arguments valid
	defer b.mu.Unlock()
	for _, s := range b.sleeping {
		for _, q := range blockstate.QueuesOf(b.table(), s.db, s.args) {
			key := store.DBKey{DB: q.DB, Key: q.Key}
			all[key] = true
			if s.spec.Is(trait.Delivers) {
				streams[key] = true
			}
		}
	}
	return len(all), len(streams)
}
