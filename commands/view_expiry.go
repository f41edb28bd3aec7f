package commands

import (
	"time"

	"coordd/store"
)

// From feature version 5, a read index does not wait for a backlog of expiry. A view hides the keys that
// are due, but it cannot hide members or leave keys out of a count. A read that meets those waits for the log.

// expiryStall ends the wait if the log stands still. The read then sees the members. That is still
// linearizable, because any write that has used their collection has removed them.
const expiryStall = time.Second

// awaitExpiry returns when all that is due by the present log time has been removed.
func (e *Engine) awaitExpiry() {
	var first int64 // log time
	for {
		var now, next int64
		applied := e.views.applied.Next()
		e.Inspect(0, func(tx *store.Tx) { now, next = tx.LogTime(), tx.NextExpiry() })
		if first == 0 {
			first = now
		}
		if next == 0 || next > first || now == e.views.stalledAt.Load() {
			return
		}
		select {
		case <-applied:
		case <-time.After(expiryStall):
			e.views.stalledAt.Store(now)
			return
		}
	}
}
