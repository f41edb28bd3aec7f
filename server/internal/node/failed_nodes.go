package node

import (
	"context"
	"time"

	"coordd/commands"
	"coordd/commands/block"
	"coordd/commands/pubsub"
	"coordd/server/internal/shards"
)

const (
	failureTimeout       = 3 * time.Second // silence after which a node counts as failed
	failureCheckInterval = 500 * time.Millisecond
)

// failedNode is a node whose clients a group should drop.
type failedNode struct {
	group   shards.Replica
	node    string
	removed bool // it will never act again, so its undelivered replies are dropped too
}

// cleanup returns the commands that drop the node's blocked clients and subscribers. A
// node that was only partitioned sees them in the log and registers its clients again.
func (a failedNode) cleanup() [][]string {
	const every = "18446744073709551615" // matches every start of the node
	starts := "0"
	if a.removed {
		starts = every
	}
	return [][]string{{block.ForgetName, a.node, starts}, {pubsub.ForgetName, a.node, every}}
}

// cleanUpFailedNodes drops the clients of failed nodes from the groups that this node
// leads, until ctx ends. It checks the groups' state each time, because a node can return
// and fail again between checks.
func (n *Node) cleanUpFailedNodes(ctx context.Context) {
	departed := map[string]time.Time{} // when each node was first seen to have left
	every(ctx, failureCheckInterval, func() {
		for _, id := range n.raft.Departed() {
			if departed[id].IsZero() {
				departed[id] = time.Now()
			}
		}
		for _, a := range n.failedNodes(departed) {
			if e := a.group.Engine; block.Knows(e, a.node, a.removed) || pubsub.Knows(e, a.node) {
				n.proposeCleanup(ctx, a)
			}
		}
	})
}

// failedNodes lists the failed nodes once for each group that this node leads. A node that
// is being removed serves its clients until it has departed, and then gets a moment to put back
// what was popped for those that it disconnects.
func (n *Node) failedNodes(departed map[string]time.Time) []failedNode {
	var found []failedNode
	for group := range n.led() {
		for _, id := range n.raft.SilentFor(failureTimeout) {
			found = append(found, failedNode{group, id, false})
		}
		for id, since := range departed {
			found = append(found, failedNode{group, id, time.Since(since) > failureTimeout})
		}
	}
	return found
}

// proposeCleanup gives up after one check interval, by when the node may be back.
func (n *Node) proposeCleanup(ctx context.Context, a failedNode) {
	var cmds [][]byte
	for _, cleanup := range a.cleanup() {
		cmds = append(cmds, commands.EncodeCommand(nil, 0, cleanup))
	}
	ctx, cancel := context.WithTimeout(ctx, failureCheckInterval)
	defer cancel()
	_, _ = a.group.Raft.Propose(ctx, cmds)
}
