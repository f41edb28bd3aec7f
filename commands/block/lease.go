package block

import (
	"slices"

	"coordd/resp"
	"coordd/store"
)

// FailWaiters gives the clients at some places an error reply, because their lease has ended.
func (b *Blocker) FailWaiters(tx *store.Tx, places []string, reply resp.Reply) {
	s := newServing(b.table(), tx)
	slices.Sort(places)
	s.revoke(places)
	for _, place := range places {
		if w := s.waiting(place); w != nil {
			s.serve(w, reply)
		}
	}
	s.run()
}
