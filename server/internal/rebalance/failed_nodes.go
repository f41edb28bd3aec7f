package rebalance

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/frontend/block"
	"coordd/internal/wait"
	"coordd/server/internal/shards"
)

const (
	failureTimeout       = 3 * time.Second // silence after which a node counts as failed
	failureCheckInterval = 500 * time.Millisecond
)

// DropFailedClients drops the blocked clients and subscribers of failed nodes from the groups that
// this node leads, until ctx ends. It checks the groups' state each time, because a node can return
// and fail again between checks. One that was only partitioned registers its clients again.
func (m *Maintainer) DropFailedClients(ctx context.Context) {
	type departure struct {
		seen    time.Time
		dropped map[uint32]bool // by group
	}
	departed := map[string]departure{}
	wait.EveryTick(ctx, failureCheckInterval, func() {
		ids := m.Raft.Departed()
		maps.DeleteFunc(departed, func(id string, _ departure) bool { return !slices.Contains(ids, id) })
		for _, id := range ids {
			if _, known := departed[id]; !known {
				departed[id] = departure{time.Now(), map[uint32]bool{}}
			}
		}
		for group := range m.Raft.Led() {
			for _, id := range m.Raft.SilentFor(failureTimeout) {
				dropClients(ctx, group, id)
			}
			for id, d := range departed {
				switch {
				case time.Since(d.seen) <= failureTimeout: // it may still put back what was popped for its clients
					dropClients(ctx, group, id)
				case !d.dropped[group.Raft.ID] || block.Knows(group.Engine, id, true) || pubsubstate.Knows(group.Engine, id):
					d.dropped[group.Raft.ID] = forgetStarts(ctx, group, id, everyStart) == nil
				}
			}
		}
	})
}

// The starts of a node that a group is told to forget.
const (
	silentStarts uint64 = 0
	everyStart   uint64 = math.MaxUint64 // it will never act again, so its undelivered replies go too
)

func dropClients(ctx context.Context, group shards.Replica, node string) {
	if block.Knows(group.Engine, node, false) || pubsubstate.Knows(group.Engine, node) {
		_ = forgetStarts(ctx, group, node, silentStarts) // the next check tries again
	}
}

// forgetStarts gives up after one check interval, by when the node may be back.
func forgetStarts(ctx context.Context, group shards.Replica, node string, starts uint64) error {
	ctx, cancel := context.WithTimeout(ctx, failureCheckInterval)
	defer cancel()
	_, err := group.Raft.Propose(ctx, [][]byte{
		core.EncodeCommand(nil, 0, blockstate.Node{Origin: node, Start: starts}.Forget()),
		core.EncodeCommand(nil, 0, pubsubstate.Forget{Node: node, Before: starts}.Command()),
	})
	return err
}
