package membership

import (
	"context"
	"errors"
	"slices"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/rpc"
)

// Departure finds out when this node's own removal is complete.
type Departure struct {
	*View
	Left chan struct{} // closed then
}

// NewDeparture returns a Departure that answers other nodes through s. withdraw is
// raftfsm.Config.BeforeRemoval.
func NewDeparture(v *View, s *rpc.Server, withdraw func()) *Departure {
	s.Handle(rpc.Withdraw, func(rpc.Request) ([]byte, error) {
		if withdraw != nil {
			withdraw()
		}
		return nil, nil
	})
	s.Handle(rpc.HasLeft, func(r rpc.Request) ([]byte, error) { // succeeds only if the caller's removal is complete
		ctx, cancel := context.WithTimeout(v.Context, cluster.ChangeTimeout)
		defer cancel()
		switch id := r.From.Node; {
		case !v.Groups.Hosts(meta):
		case v.Registry.IsRemoved(id), v.isUnknown(id) && v.Registry.Sync(ctx) == nil && v.isUnknown(id):
			return nil, v.confirmLeft(ctx, id)
		}
		return nil, errors.New("the node is not known to be removed")
	})
	return &Departure{v, make(chan struct{})}
}

func (d *Departure) done() bool { return wait.IsClosed(d.Left) }

// Run returns when the node has left, or stops.
func (d *Departure) Run() {
	for !d.hasLeft() {
		if !wait.Sleep(d.Context, wait.UntilTick(cluster.MembershipInterval)) {
			return
		}
	}
	close(d.Left)
}

// hasLeft does not go by the tombstone alone: the others may need this node's vote to elect the
// leader that removes it.
func (d *Departure) hasLeft() bool {
	if d.metaLeader().ID != "" {
		return false
	}
	// Raft makes one attempt to send a node the entry that removes it. A node that has
	// the entry would not vote for a candidate that lacks it, so its vote is not needed.
	if self := d.Self.ID; d.Registry.IsRemoved(self) && !d.inMetaGroup(self) && !d.inDataGroup(self) {
		return true
	}
	peers := d.knownAddresses() // this node may have missed its removal
	confirmed := rpc.FanOut(peers, func(m cluster.Member) bool {
		_, err := d.Peers.Call(m, rpc.HasLeft, nil, cluster.ChangeTimeout)
		return err == nil
	})
	return slices.ContainsFunc(peers, func(cluster.Member) bool { return <-confirmed })
}
