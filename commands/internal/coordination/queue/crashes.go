package queue

import (
	"strconv"

	"coordd/commands/internal/core"
	"coordd/resp"
	"coordd/store"
)

// A worker that sends SUSPECTS wants to hear of an item whose crash was its last. That worker is dead by then, so the
// item returns to the front once more. The next RESERVE dead-letters it, and reports that to its worker.

// The fourth element of an item in the reply to RESERVE.
const (
	runFreely = iota
	runAlone
	givenUp
)

// hasCrashedForGood reports whether the timeout of an item is its last. i is as it was reserved.
func (i item) hasCrashedForGood() bool {
	return i.reports && i.maxTries != 0 && !i.batched && (i.alone || i.isExhausted())
}

// returnForReport is requeue for an item that has crashed for good. Its key must not have another type.
func returnForReport(tx *store.Tx, list, ticket string, i item) {
	l, _ := tx.MakeList(list)
	i.timeouts, i.back = provenTimeouts, false
	pushReturned(tx, list, l, ticket, i)
	core.Notify(tx, core.ListEvents, "lapse", list)
}

// giveUp dead-letters an item that returnForReport has returned, and returns the report. member is that of returnedItems.
func giveUp(tx *store.Tx, list, member string, i item) resp.Reply {
	ticket := ticketIn(member)
	last := loggedFailure(tx, list, ticket, i)
	last.reason = reasonTimeout
	i.maxTries = min(i.maxTries, i.tries) // so that it is exhausted
	requeue(tx, list, ticket, i, "", last)
	id, _ := strconv.ParseInt(ticket, 10, 64)
	return resp.Array(resp.Int(id), resp.Bulk(i.value), resp.Int(int64(i.tries)), resp.Int(givenUp))
}
