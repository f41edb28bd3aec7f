package crossgroup

import (
	"slices"

	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// A reader that holds nothing can meet a transaction whose parts have run in only some groups. Such a transaction
// has committed, and its decider keeps the outcome until all parts have run.

// CommittedQuery returns the read of the IDs of the transactions whose outcomes a group has.
func CommittedQuery() []string { return []string{logcmd.TxnCommitted} }

// PendingQuery returns the read of whether any of some transactions has a part left to run in a group.
func PendingQuery(ids []string) []string { return append([]string{logcmd.TxnCommitted}, ids...) }

// IsPending reports whether a transaction has a part left to run. It is false for a batch, which is not atomic.
func IsPending(tx *store.Tx, id string) bool {
	r := recordsOf(tx).get(id)
	return r != nil && r.Phase == Holding && !r.Batch
}

func (m applier) committed(ids []string) resp.Reply {
	if len(ids) > 0 {
		return resp.Bool(slices.ContainsFunc(ids, func(id string) bool { return IsPending(m.tx, id) }))
	}
	var found []resp.Reply
	all, _ := m.db.Hash(recordsKey)
	all.Each(func(id, _ string) bool {
		if _, decided := m.text(outcomePrefix + id); decided {
			found = append(found, resp.Bulk(id))
		}
		return true
	})
	return resp.Array(found...)
}
