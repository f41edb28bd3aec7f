package server

import (
	"context"
	"slices"
	"time"

	"coordd/internal/wait"
	"coordd/server/internal/shards"
)

// watchInterval is how soon after a change Watch looks at the node's view.
const watchInterval = 50 * time.Millisecond

// ClusterState is the leadership and membership of the cluster as one node sees them.
type ClusterState struct {
	// Leader is the node ID of the first data group's Raft leader, or "" if none is known.
	Leader string
	// IsLeader reports whether that is this node. Like [Server.IsLeader], it gives no mutual exclusion.
	IsLeader bool
	// GroupLeaders is Leader for each data group, starting with the first.
	GroupLeaders []string
	// Members includes this node, and is ordered by ID.
	Members []Member
}

// Member is a node of the cluster.
type Member struct {
	ID             string
	Addr, PeerAddr string // as advertised
	Down           bool   // it has not answered this node for 5 seconds
}

// Watch returns a channel that receives the current state and then each new one, within about
// 50 ms, or 250 ms for Member.Down. Briefer states may be skipped, and a slow receiver gets only the
// latest. The channel is closed when ctx ends or the node stops.
func (s *Server) Watch(ctx context.Context) <-chan ClusterState {
	states := make(chan ClusterState)
	go func() {
		defer close(states)
		ctx, cancel := context.WithCancel(ctx)
		defer cancel()
		look := wait.NewSignal()
		go s.node.RaftActivity().Every(ctx, watchInterval, look.Notify)
		for sent := (ClusterState{}); ctx.Err() == nil && !s.stopped(); {
			state, out := s.clusterState(), states
			if state.equal(sent) {
				out = nil
			}
			select {
			case out <- state.clone():
				sent = state
			case <-look:
			case <-ctx.Done():
			case <-s.done:
			}
		}
	}()
	return states
}

func (s *Server) clusterState() (c ClusterState) {
	t := s.node.Topology()
	for _, g := range t.Groups[shards.First:] {
		c.GroupLeaders = append(c.GroupLeaders, g.LeaderID)
	}
	if c.GroupLeaders[0] == t.Self && !s.IsLeader() { // elected, but not serving yet
		c.GroupLeaders[0] = ""
	}
	c.Leader = c.GroupLeaders[0]
	c.IsLeader = c.Leader == t.Self
	for _, n := range t.Nodes {
		c.Members = append(c.Members, Member{ID: n.ID, Addr: n.ClientAddr, PeerAddr: n.PeerAddr, Down: n.Down()})
	}
	return c
}

func (c ClusterState) equal(other ClusterState) bool {
	return slices.Equal(c.GroupLeaders, other.GroupLeaders) && slices.Equal(c.Members, other.Members)
}

func (c ClusterState) clone() ClusterState {
	c.GroupLeaders, c.Members = slices.Clone(c.GroupLeaders), slices.Clone(c.Members)
	return c
}
