package node

import (
	"context"
	"time"

	"coordd/commands"
	"coordd/commands/block"
	"coordd/commands/pubsub"
)

const (
	failureTimeout       = 3 * time.Second        // without a word, a node is taken for absent
	failureCheckInterval = 500 * time.Millisecond // between two looks
)

// failedNode is what a group is to be told of a node.
type failedNode struct {
	group   uint32
	node    string
	removed bool // for good; else it is silent
}

// cleanup are the internal commands by which a group forgets what the node's clients
// had there. A node that was only cut off sees them in the log, and comes back
// with what its clients want.
func (a failedNode) cleanup() [][]string {
	const every = "18446744073709551615" // start of the node
	starts := "0"
	if a.removed {
		starts = every
	}
	return [][]string{{block.ForgetName, a.node, starts}, {pubsub.ForgetName, a.node, every}}
}

// cleanUpFailedNodes has the groups that this node leads forget the clients of nodes
// that are not there, until ctx ends. It goes by what the groups know, not by what
// they were told: a node may be silent, heard of, with clients again, and silent, all
// between two looks.
func (n *Node) cleanUpFailedNodes(ctx context.Context) {
	every(ctx, failureCheckInterval, func() {
		for _, a := range n.failedNodes() {
			if e := n.engines[a.group]; block.Knows(e, a.node, a.removed) || pubsub.Knows(e, a.node) {
				n.proposeCleanup(ctx, a)
			}
		}
	})
}

// failedNodes are all that the groups which this node leads should know.
func (n *Node) failedNodes() []failedNode {
	var found []failedNode
	for group := uint32(1); group <= uint32(n.raft.Groups()); group++ {
		if !n.raft.Group(group).Leads() {
			continue
		}
		for _, id := range n.raft.SilentFor(failureTimeout) {
			found = append(found, failedNode{group, id, false})
		}
		for _, id := range n.raft.Removed() {
			found = append(found, failedNode{group, id, true})
		}
	}
	return found
}

// proposeCleanup proposes the words. What another leader would hear of them later may not be
// true any more: after the time between two looks they are given up.
func (n *Node) proposeCleanup(ctx context.Context, a failedNode) {
	var cmds [][]byte
	for _, cleanup := range a.cleanup() {
		cmds = append(cmds, commands.EncodeCommand(nil, 0, cleanup))
	}
	ctx, cancel := context.WithTimeout(ctx, failureCheckInterval)
	defer cancel()
	_, _ = n.raft.Group(a.group).Propose(ctx, cmds)
}
