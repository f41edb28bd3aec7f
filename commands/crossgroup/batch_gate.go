package crossgroup

import (
	"context"
	"sync/atomic"
	"time"
)

// gateRequest is held like a ONCE request, whose IDs are longer.
const gateRequest = "\x00gate"

// batchGate makes the batches of different nodes take turns while they keep needing the same keys. Each
// would otherwise get some of the keys, and none would get far. Safety does not depend on it.
type batchGate struct {
	until atomic.Int64 // Unix milliseconds
}

// note takes how many of the commands of a batch got their keys.
func (g *batchGate) note(ran, planned int) {
	if 4*ran < planned {
		g.until.Store(time.Now().Add(time.Second).UnixMilli())
	}
}

// enter waits briefly for the node's turn, if there are turns.
func (g *batchGate) enter(c *Coordinator) Place {
	if time.Now().UnixMilli() >= g.until.Load() || !c.cfg.HasLeader(0) {
		return Place{}
	}
	ctx, cancel := context.WithTimeout(context.Background(), maxCombinerWait)
	defer cancel()
	a, s := c.begin(0, time.Now()), &share{}
	a.terms.V4, s.Requests = true, []string{gateRequest}
	_, _, _ = a.hold(ctx, []*share{s}, inTurn) // after an error the batch runs out of turn
	return Place{a}
}
