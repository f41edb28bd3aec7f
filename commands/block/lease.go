package block

import (
	"slices"

	"coordd/commands"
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

// attach ties a waiter of LEASE DO to its lease.
func (p places) attach(w *waiter) {
	if id := commands.DecodeRequest(w.args).Lease; id != "" {
		p.tx.Attachments().AddWaiter(id, w.place)
	}
}

// detach reverts attach, before the waiter's record is deleted.
func (p places) detach(place string) {
	if p.tx.On(store.Leases).Len() == 0 {
		return
	}
	if w := p.waiting(place); w != nil {
		if id := commands.DecodeRequest(w.args).Lease; id != "" {
			p.tx.Attachments().RemoveWaiter(id, place)
		}
	}
}
