package crossgroup

import (
	"context"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/frontend/shard"
)

// confirmedReplica is a local replica that has caught up with its leader's log time.
type confirmedReplica struct {
	engine *commands.Engine
	now    int64
}

// A catchUp is a local replica on its way to what its leader had at the start.
type catchUp struct {
	done    chan struct{} // closed when the fields below are set
	replica confirmedReplica
	err     error
}

func startCatchUp(ctx context.Context, g shard.Group) *catchUp {
	c := &catchUp{done: make(chan struct{})}
	go func() {
		defer close(c.done)
		now, err := g.ReadIndex(ctx) // whatever the read consistency, since a listing must see its hold
		c.replica, c.err = confirmedReplica{g.Engine(), now}, err
	}()
	return c
}

// isDone is false for nil.
func (c *catchUp) isDone() bool {
	if c == nil {
		return false
	}
	select {
	case <-c.done:
		return true
	default:
		return false
	}
}

// localWait bounds a transaction's waits for this node's replicas, during which it holds keys.
// It is safe for concurrent use.
type localWait struct {
	over atomic.Bool // a replica has taken maxLocalWait, so none is waited for again
}

// await returns the replica once it has caught up. The result has no engine if the leader must be read for now.
func (w *localWait) await(ctx context.Context, c *catchUp) (confirmedReplica, error) {
	if c.isDone() {
		return c.replica, c.err
	}
	if w.over.Load() {
		return confirmedReplica{}, nil
	}
	select {
	case <-c.done:
		return c.replica, c.err
	case <-ctx.Done():
		return confirmedReplica{}, ctx.Err()
	case <-time.After(maxLocalWait):
		w.over.Store(true)
		return confirmedReplica{}, nil
	}
}

func (w *localWait) hasGivenUp(c *catchUp) bool { return w.over.Load() && !c.isDone() }
