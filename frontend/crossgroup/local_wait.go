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

// localWait bounds a transaction's waits for this node's replicas, during which it holds keys.
// It is safe for concurrent use.
type localWait struct {
	over atomic.Bool // a replica has taken more than maxLocalWait, so the leaders are read instead
}

// catchUp waits for the local replica of a group. The result has no engine if the group must be read at its leader.
func (w *localWait) catchUp(ctx context.Context, g shard.Group) (confirmedReplica, error) {
	if !w.mayRead(g) {
		return confirmedReplica{}, nil
	}
	limited, cancel := context.WithTimeout(ctx, maxLocalWait)
	defer cancel()
	now, err := g.ReadIndex(limited) // whatever the read consistency, since a listing must see its hold
	switch {
	case err == nil:
		return confirmedReplica{g.Engine(), now}, nil
	case limited.Err() != nil && ctx.Err() == nil:
		w.over.Store(true)
		return confirmedReplica{}, nil
	}
	return confirmedReplica{}, err
}

// mayRead reports whether a group has a local replica that is worth waiting for.
func (w *localWait) mayRead(g shard.Group) bool { return g.Engine() != nil && !w.over.Load() }
