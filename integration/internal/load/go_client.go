package load

import (
	"context"
	"slices"
	"time"

	"coordd/client"
)

// observeInterval is how often a checker looks at something that it waits for.
const observeInterval = 100 * time.Millisecond

// dialGo returns a Go client that starts at a random node, or nil if none answers. It is closed when ctx ends.
func (c *worker) dialGo(ctx context.Context, poolSize int) *client.Client {
	first := c.anyNode()
	began := time.Now()
	addrs := slices.Concat(c.addrs[first:], c.addrs[:first])
	db, err := client.Dial(ctx, addrs, client.DialConfig{Dialer: c.Dialer, PoolSize: poolSize})
	if err == nil {
		context.AfterFunc(ctx, func() { db.Close() })
	} else if c.Board.calmSince(began) {
		c.Fault("Go client: %v", err)
	}
	return db
}

// awaitCalm polls done, and reports false once it has stayed false through limit without any fault or
// disturbance. Faults only postpone the verdict. If they never end, the run has failed for that reason.
func (w *Workload) awaitCalm(limit time.Duration, done func() bool) bool {
	const faultsEndWithin = 10 * time.Minute
	for began := time.Now(); !done(); time.Sleep(observeInterval) {
		waited := time.Since(began)
		if waited > limit && w.Board.calmSince(time.Now().Add(-limit)) {
			return false
		}
		if waited > faultsEndWithin {
			return false
		}
	}
	return true
}

// draw returns one of the choices.
func draw[T any](c *worker, choices ...T) T { return choices[c.rand.IntN(len(choices))] }
