package queue

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/resp"
	"coordd/store"
)

// queueInfo counts items by state. next-ms is the time until the next hidden item is
// due, or -1. scheduled is left out while it is 0, so that queues without any reply as in 0.2.0.
func queueInfo(tx *store.Tx, args []string) resp.Reply {
	items, _ := tx.Reserved().Hash(itemsPrefix + args[1]) // first, because it requeues expired items
	ready, err := tx.List(args[1])
	if err != nil {
		return errs.FromStore(err)
	}
	counts := queueCounts(tx, args[1], items, ready)
	r, _ := registrationOf(tx, args[1])
	return resp.Map(withPause(counts, r)...)
}

// withPause adds a field only for a paused queue, so that others reply as in 0.7.0.
func withPause(fields []resp.Reply, r registration) []resp.Reply {
	if r.paused {
		return append(fields, resp.Bulk("paused"), resp.Int(1))
	}
	return fields
}

func queueCounts(tx *store.Tx, list string, items *store.Hash, ready *store.List) []resp.Reply {
	name, _ := core.DeadLetterKey(list)
	tx.Need(store.NeedsKey, name)
	dead, err := tx.List(name)
	if err != nil {
		dead = nil
	}
	_, delayed := countHidden(tx, list)
	reserved, next := int64(items.Len())-delayed, tx.NextFieldExpiry(items)
	scheduled := scheduledIn(tx, list)
	if due := tx.NextFieldExpiry(scheduled); due != 0 && (next == 0 || due < next) {
		next = due
	}
	if next == 0 || next == math.MaxInt64 {
		next = -1
	} else {
		next = max(0, next-tx.Now())
	}
	counts := []resp.Reply{
		resp.Bulk("ready"), resp.Int(int64(ready.Len())),
		resp.Bulk("reserved"), resp.Int(reserved),
		resp.Bulk("delayed"), resp.Int(delayed),
		resp.Bulk("dead"), resp.Int(int64(dead.Len())),
		resp.Bulk("dead-list"), resp.Bulk(name),
		resp.Bulk("next-ms"), resp.Int(next),
	}
	if scheduled.Len() > 0 {
		counts = append(counts, resp.Bulk("scheduled"), resp.Int(int64(scheduled.Len())))
	}
	return counts
}
