package raftfsm

import (
	"context"
	"errors"
	"slices"
	"time"

	"coordd/raftfsm/peer"
)

// Left is closed once this node has been removed from the cluster and no group needs
// its vote. The node can serve nothing from then on and should be closed.
func (n *Node) Left() <-chan struct{} { return n.left }

// Leaving reports whether this node is being removed and has no replicas left to hand over.
// The groups may stop sending it their entries at any moment from then on.
func (n *Node) Leaving() bool {
	select {
	case <-n.left:
		return true
	default:
		return n.hasTombstone(n.id) && (!n.placed.Load() || !n.inDataGroup(n.id))
	}
}

// Departed returns those of Removed that have left group 0, which is the last step of a removal.
func (n *Node) Departed() []string {
	return slices.DeleteFunc(n.Removed(), n.Group(MetaGroup).includes)
}

// watchRemoval closes n.left when the node has left. It ends then, or with the node.
func (n *Node) watchRemoval() {
	for !n.hasLeft() {
		select {
		case <-n.ctx.Done():
			return
		case <-time.After(memberInterval):
		}
	}
	close(n.left)
}

// hasLeft reports whether this node's removal is complete. The tombstone alone does not
// say so: the others may need this node's vote to elect the leader that removes it.
func (n *Node) hasLeft() bool {
	meta := n.Group(MetaGroup)
	if _, leader := meta.raft.LeaderWithID(); leader != "" {
		return false
	}
	// Raft makes one attempt to send a node the entry that removes it. A node that has
	// the entry would not vote for a candidate that lacks it, so nobody needs its vote.
	if n.hasTombstone(n.id) && !meta.includes(n.id) && !n.inDataGroup(n.id) {
		return true
	}
	return n.peerConfirmsRemoval()
}

// peerConfirmsRemoval asks at every known address, for a node that missed its removal.
func (n *Node) peerConfirmsRemoval() bool {
	servers := n.Group(MetaGroup).raft.GetConfiguration().Configuration().Servers
	addrs := slices.DeleteFunc(append(others(servers, n.cfg.Join), n.cfg.Join...), func(addr string) bool { return addr == n.cfg.PeerAdvertise })
	confirmed := make(chan bool, len(addrs))
	for _, addr := range addrs {
		n.caller.Go(peer.Addressee{Addr: addr}, verbHasLeft, nil, func(_ []byte, err error) { confirmed <- err == nil })
	}
	timeout := time.After(changeTimeout)
	for range addrs {
		select {
		case yes := <-confirmed:
			if yes {
				return true
			}
		case <-timeout:
			return false
		}
	}
	return false
}

// serveHasLeft succeeds only if the asking node's removal is complete.
func (n *Node) serveHasLeft(id string, respond peer.Respond) {
	if n.Group(MetaGroup) == nil || !n.hasTombstone(id) {
		respond(nil, errors.New("the node is not known to be removed"))
		return
	}
	ctx, cancel := context.WithTimeout(n.ctx, changeTimeout)
	defer cancel()
	respond(nil, n.confirmLeft(ctx, id))
}
