package queue

import (
	"slices"

	"coordd/commands/core"
	"coordd/store"
)

// Renew restarts the timeout of the tickets that a RESERVE with args handed out. They
// last for its PX, or for atLeast ms if that is longer.
func Renew(tx *store.Tx, args, tickets []string, atLeast int64) {
	r, refusal := parseReserve(args, tx.Now(), tx.FeatureVersion())
	if refusal.IsError() { // PX now overflows, so the present deadline never comes
		return
	}
	for _, ticket := range tickets {
		if items, _, ok := reservedItem(tx, r.list, ticket); ok && items.MemberDeadline(ticket) != 0 { // else it lasts with a lease
			items.SetMemberExpiry(ticket, tx.ExpiryIn(store.LeaseClock, max(r.px, atLeast)))
		}
	}
}

// Unreserve reverts a RESERVE whose reply was never sent: the items return in their
// order, and the delivery is not counted. It reports whether any item returned.
func Unreserve(tx *store.Tx, list string, tickets []string) (returned bool) {
	if _, err := tx.List(list); err != nil {
		return false
	}
	for _, ticket := range slices.Backward(tickets) {
		items, i, ok := reservedItem(tx, list, ticket)
		if !ok {
			continue
		}
		items.Remove(ticket)
		l, _ := tx.MakeList(list)
		i.tries--
		i.back = false
		pushReturned(tx, list, l, ticket, i)
		returned = true
	}
	if returned {
		core.Notify(tx, core.ListEvents, "rpush", list)
	}
	return returned
}

// DiscardReserved drops the items of a RESERVE whose reply was never sent, and reports whether there were any.
func DiscardReserved(tx *store.Tx, list string, tickets []string) (dropped bool) {
	for _, ticket := range tickets {
		if items, _, ok := reservedItem(tx, list, ticket); ok {
			items.Remove(ticket)
			dropped = true
		}
	}
	if dropped {
		flow{tx, list}.released()
	}
	return dropped
}
