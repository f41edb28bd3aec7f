package raftfsm

import "context"

// Route is the way to a group's leader, whether or not this node hosts the group.
type Route struct {
	ID   uint32
	node *Node
}

// Route returns the route to a group, or nil if there is no such group.
func (n *Node) Route(id uint32) *Route {
	if n.Group(id) == nil {
		return nil
	}
	return &Route{id, n}
}

// Propose is Group.Propose.
func (r *Route) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return r.node.Group(r.ID).Propose(ctx, cmds)
}

// ProposeNotify is Group.ProposeNotify.
func (r *Route) ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
	return r.node.Group(r.ID).ProposeNotify(ctx, cmds, queued)
}

// Leader returns the ID of the group's leader, or "" if none is known, and the term.
func (r *Route) Leader() (id string, term uint64) { return r.node.Group(r.ID).Leader() }

// Servers returns the group's Raft configuration as last seen.
func (r *Route) Servers() []Server { return r.node.Group(r.ID).Status().Servers }

// Ready reports whether commands would reach a leader now.
func (r *Route) Ready() bool { return r.node.Group(r.ID).hasLeader() }

func (r *Route) leader() Member {
	addr, id := r.node.Group(r.ID).raft.LeaderWithID()
	return Member{ID: string(id), PeerAddr: string(addr)}
}
