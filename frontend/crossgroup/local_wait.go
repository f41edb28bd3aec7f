package crossgroup

import (
	"context"
	"sync/atomic"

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
	done    chan struct{} // closed when replica and err are set
	replica confirmedReplica
	err     error

	overtaken bool // the leader has been read meanwhile; only the reader uses this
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

// wait has no bound but that of ctx.
func (c *catchUp) wait(ctx context.Context) (confirmedReplica, error) {
	select {
	case <-c.done:
		return c.replica, c.err
	case <-ctx.Done():
		return confirmedReplica{}, ctx.Err()
	}
}

// localWait bounds a transaction's waits for this node's replicas, during which it holds keys.
// It is safe for concurrent use.
type localWait struct {
	over atomic.Bool // a replica has taken maxLocalWait, so the leaders are read meanwhile
}

// await returns the replica once it has caught up. The result has no engine if the leader must be read for now.
func (w *localWait) await(ctx context.Context, c *catchUp) (confirmedReplica, error) {
	if c.isDone() && !c.overtaken {
		return c.replica, c.err
	}
	if !w.over.Load() {
		limited, cancel := context.WithTimeout(ctx, maxLocalWait)
		defer cancel()
		if replica, err := c.wait(limited); limited.Err() == nil || ctx.Err() != nil {
			return replica, err
		}
		w.over.Store(true)
	}
	c.overtaken = true
	return confirmedReplica{}, nil
}

func (w *localWait) hasGivenUp(c *catchUp) bool { return w.over.Load() && !c.isDone() }
