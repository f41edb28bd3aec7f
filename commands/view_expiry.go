package commands

import (
	"time"

	"coordd/internal/extension"
	"coordd/store"
)

// From feature version 5, a read index does not wait for a backlog of expiry. A view hides the keys that
// are due, but it cannot hide members or leave keys out of a count. A read that meets those waits for the log.

const (
	expiryPoll = 5 * time.Millisecond
	// expiryStall ends the wait if the log stands still. The read then sees the members. That is still
	// linearizable, because any write that has used their collection has removed them.
	expiryStall = time.Second
)

// awaitExpiry returns when all that is due by the present log time has been removed.
func (e *Engine) awaitExpiry() {
	var first, last int64 // log times
	for stalled := time.Duration(0); stalled < expiryStall; stalled += expiryPoll {
		var now, next int64
		e.Inspect(0, func(tx *store.Tx) { now, next = tx.LogTime(), extension.Of(tx).NextExpiry() })
		if first == 0 {
			first = now
		}
		if next == 0 || next > first || now == e.views.stalledAt.Load() {
			return
		}
		if now != last {
			last, stalled = now, 0
		}
		time.Sleep(expiryPoll)
	}
	e.views.stalledAt.Store(last)
}
