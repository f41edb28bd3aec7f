package raftfsm

import (
	"context"
	"slices"
	"sync/atomic"

	"coordd/raftfsm/peer"
)

// Route is the way to a group's leader, whether or not this node hosts the group. It lives
// as long as the node, so commands keep their sequence numbers while replicas come and go.
// It is safe for concurrent use.
type Route struct {
	ID uint32

	node    *Node
	replica atomic.Pointer[Group]      // nil unless one is open
	view    atomic.Pointer[leaderView] // never nil; see locate.go

	commands, renewals *lane
	renewing           atomic.Bool // a renewal was proposed; until then its lane needs no connection
}

// Route returns the route to a group, or nil if this node knows of no such group.
func (n *Node) Route(id uint32) *Route {
	if routes := n.allRoutes(); int64(id) < int64(len(routes)) {
		return routes[id]
	}
	return nil
}

func (n *Node) allRoutes() []*Route {
	if routes := n.routes.Load(); routes != nil {
		return *routes
	}
	return nil
}

// growRoutes adds the missing routes up to that of the given group.
func (n *Node) growRoutes(groups int) {
	n.growing.Lock()
	defer n.growing.Unlock()
	routes := slices.Clone(n.allRoutes())
	for len(routes) <= groups {
		r := &Route{ID: uint32(len(routes)), node: n}
		r.commands = &lane{route: r, kind: peer.Forward, outbox: newOutbox(n.id, n.start)}
		r.renewals = &lane{route: r, kind: peer.Renewals, outbox: newOutbox(n.id+renewalSuffix, n.start)}
		r.view.Store(&leaderView{})
		if n.ctx.Err() != nil {
			r.close()
		}
		routes = append(routes, r)
	}
	n.routes.Store(&routes)
}

func (n *Node) closeRoutes() {
	n.growing.Lock()
	defer n.growing.Unlock()
	for _, r := range n.allRoutes() {
		r.close()
	}
}

func (r *Route) close() {
	r.commands.close()
	r.renewals.close()
}

// Propose is Group.Propose.
func (r *Route) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return r.laneFor(ctx, cmds).outbox.propose(ctx, cmds)
}

// ProposeNotify is Group.ProposeNotify.
func (r *Route) ProposeNotify(ctx context.Context, cmds [][]byte, queued func()) ([][]byte, error) {
	return r.laneFor(ctx, cmds).outbox.proposeNotify(ctx, cmds, queued)
}

func (r *Route) laneFor(ctx context.Context, cmds [][]byte) *lane {
	switch {
	case !isRenewal(ctx, cmds):
		return r.commands
	case r.renewing.Load():
	case r.node.RegistryFeatureVersion() < featureV3: // the leader may not know the lane
		return r.commands
	default:
		r.renewing.Store(true)
		r.lookAgain()
	}
	return r.renewals
}

// laneOf returns this node's lane that has the origin, or nil.
func (r *Route) laneOf(origin string) *lane {
	switch id, renewals := nodeOf(origin); {
	case id != r.node.id:
		return nil
	case renewals:
		return r.renewals
	}
	return r.commands
}

// follow turns the lanes to the node that leads the group; the zero Member is none.
func (r *Route) follow(to Member) {
	r.commands.follow(to)
	if r.renewing.Load() {
		r.renewals.follow(to)
	}
}

// resendOverdue sends commands again whose answers are overdue.
func (r *Route) resendOverdue() {
	r.commands.outbox.resendAfter(resendAge)
	r.renewals.outbox.resendAfter(resendAge)
}

// local returns the replica on this node if it can serve reads, or else nil.
func (r *Route) local() *Group {
	if g := r.replica.Load(); g != nil && !g.standby.Load() {
		return g
	}
	return nil
}

// Leader returns the ID of the group's leader, or "" if none is known, and the term.
func (r *Route) Leader() (id string, term uint64) {
	leader, term := r.leaderAndTerm()
	return leader.ID, term
}

func (r *Route) leader() Member {
	leader, _ := r.leaderAndTerm()
	return leader
}

func (r *Route) leaderAndTerm() (Member, uint64) {
	v := r.view.Load()
	if g := r.replica.Load(); g != nil {
		addr, id := g.raft.LeaderWithID()
		if term := g.raft.CurrentTerm(); !g.standby.Load() || id != "" && term >= v.Term {
			return Member{ID: string(id), PeerAddr: string(addr)}, term
		}
	}
	if !v.newerThan(r.node.viewLifetime()) {
		return Member{}, v.Term
	}
	return v.leader, v.Term
}

// Servers returns the group's Raft configuration as last seen. It is empty if this node
// does not host the group and has not reached its leader since it started.
func (r *Route) Servers() []Server {
	v := r.view.Load()
	if g := r.replica.Load(); g != nil && (!g.standby.Load() || v.Term == 0) {
		return g.servers()
	}
	return slices.Clone(v.Servers)
}

// Ready reports whether commands would reach a leader now.
func (r *Route) Ready() bool { return r.commands.ready() }

// lead sends commands to the local proposer, or stops doing so if p is nil.
func (r *Route) lead(p sink) {
	r.renewals.lead(p)
	r.commands.lead(p)
}

// confirmQuorum returns nil once the group's leader has heard from a majority.
func (r *Route) confirmQuorum(ctx context.Context) (err error) {
	if g := r.local(); g != nil {
		_, err = g.ReadIndex(ctx)
	} else {
		_, err = r.Call(ctx, callQuorum, nil)
	}
	return err
}

func hasServer(servers []Server, id string) bool {
	return slices.ContainsFunc(servers, func(s Server) bool { return s.ID == id })
}

func hasVoter(servers []Server, id string) bool {
	return slices.ContainsFunc(servers, func(s Server) bool { return s.ID == id && s.Voter })
}
