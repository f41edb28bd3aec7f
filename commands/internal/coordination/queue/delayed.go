package queue

import (
	"strings"

	"coordd/store"
)

// delayedTickets is the set of a queue's delayed items, cached with the hash of its hidden
// items so that QUEUEINFO need not scan them.
type delayedTickets map[string]struct{}

// MemberChanged implements store.MemberIndex. A hash reports only removals.
func (d delayedTickets) MemberChanged(ticket string) { delete(d, ticket) }

// delayedIn returns the cached set, and rebuilds it if it was lost, as by a restore.
func delayedIn(items *store.Hash) delayedTickets {
	if items == nil {
		return nil
	}
	if d, ok := items.Derived().(delayedTickets); ok {
		return d
	}
	d := delayedTickets{}
	items.Each(func(ticket, text string) bool {
		if parseItem(text).delayed {
			d[ticket] = struct{}{}
		}
		return true
	})
	items.Derive(d)
	return d
}

// countHidden counts a queue's hidden items. It charges nothing.
func countHidden(tx *store.Tx, list string) (reserved, delayed int64) {
	tx.UsingDerived(func() {
		items, _ := tx.Reserved().Hash(itemsPrefix + list)
		delayed = int64(len(delayedIn(items)))
		reserved = int64(items.Len()) - delayed
	})
	return reserved, delayed
}

// putItem stores a hidden item, without a deadline.
func putItem(tx *store.Tx, items *store.Hash, ticket string, i item) {
	var d delayedTickets
	if tx.UsingDerived(func() { d = delayedIn(items) }); i.delayed {
		d[strings.Clone(ticket)] = struct{}{}
	} else {
		delete(d, ticket)
	}
	items.Set(ticket, i.encode())
}
