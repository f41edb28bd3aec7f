package rebalance

import (
	"cmp"
	"context"
	"time"

	"coordd/commands"
	"coordd/commands/block"
	"coordd/commands/pubsub"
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
	departed := map[string]time.Time{} // when each node was first seen to have left
	wait.Every(ctx, failureCheckInterval, func() {
		for _, id := range m.Raft.Departed() {
			departed[id] = cmp.Or(departed[id], time.Now())
		}
		for group := range m.Raft.Led() {
			for _, id := range m.Raft.SilentFor(failureTimeout) {
				dropClients(ctx, group, id, false)
			}
			// A departed node gets a moment to put back what was popped for the clients that it disconnects.
			for id, since := range departed {
				dropClients(ctx, group, id, time.Since(since) > failureTimeout)
			}
		}
	})
}

// dropClients gives up after one check interval, by when the node may be back. A removed node
// will never act again, so its undelivered replies are dropped too.
func dropClients(ctx context.Context, group shards.Replica, node string, removed bool) {
	if !block.Knows(group.Engine, node, removed) && !pubsub.Knows(group.Engine, node) {
		return
	}
	const everyStart = "18446744073709551615"
	starts := "0"
	if removed {
		starts = everyStart
	}
	ctx, cancel := context.WithTimeout(ctx, failureCheckInterval)
	defer cancel()
	_, _ = group.Raft.Propose(ctx, [][]byte{
		commands.EncodeCommand(nil, 0, []string{block.ForgetName, node, starts}),
		commands.EncodeCommand(nil, 0, []string{pubsub.ForgetName, node, everyStart}),
	})
}
