// Package route leads from a node to the leader of every group, whether or not it hosts a replica.
package route

import (
	"context"
	"net"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/submit"
	"coordd/internal/testhook"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/proposal"
	"coordd/raftfsm/internal/readindex"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/peer"
)

// Local is a replica on this node, with the components that serve requests.
type Local struct {
	*replica.Replica
	Reads   *readindex.Reader
	Writes  *proposal.Leader
	Handler func(name string) Handler // the application's, for Route.Call; nil if it has none
}

// Route is the way to a group's leader, whether or not this node hosts the group. It lives as
// long as the node, so commands keep their sequence numbers while replicas come and go. It is
// safe for concurrent use.
type Route struct {
	ID uint32

	table  *Table
	sender *proposal.Sender
	local  atomic.Pointer[Local]      // nil unless a replica is open
	view   atomic.Pointer[leaderView] // never nil
}

func (t *Table) newRoute(id uint32) *Route {
	r := &Route{ID: id, table: t}
	r.view.Store(&leaderView{})
	r.sender = proposal.NewSender(proposal.SenderConfig{
		NodeID: t.cfg.Self.ID, Start: t.cfg.Start, Go: t.cfg.Go, Recheck: r.recheck,
		Dial: func(kind peer.Kind, leader cluster.Member, timeout time.Duration) (net.Conn, error) {
			return t.cfg.Dialer.Dial(kind, id, leader, timeout)
		},
		OnForeign: func() { t.cfg.OnForeign(id) },
		OnCommit: func(term, index uint64) {
			if l := r.local.Load(); l != nil {
				l.Transport.NoteCommit(term, index)
			}
		},
	})
	return r
}

// recheck has the leader looked up again soon.
func (r *Route) recheck() {
	if l := r.local.Load(); l != nil {
		l.Changed.Notify()
	} else {
		time.AfterFunc(cluster.RetryDelay, r.table.relocate.Notify) // the delay limits redials of a former leader
	}
}

// Submit queues commands for the group's leader. It implements submit.Log.
func (r *Route) Submit(ctx context.Context, cmds [][]byte, options submit.Options) submit.Future {
	if trace := r.table.cfg.Trace; trace != nil {
		trace(testhook.Proposed, r.ID, cmds)
	}
	return r.sender.Submit(ctx, cmds, options)
}

// Propose is Group.Propose.
func (r *Route) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return r.Submit(ctx, cmds, submit.Options{}).Wait()
}

// Ready reports whether commands would reach a leader now.
func (r *Route) Ready() bool { return r.sender.Ready() }

// serving returns the local replica, unless there is none or it is on standby.
func (r *Route) serving() *Local {
	if l := r.local.Load(); l != nil && !l.Standby.Load() {
		return l
	}
	return nil
}

// Leader returns the ID of the group's leader, or "" if none is known, and the term.
func (r *Route) Leader() (id string, term uint64) {
	leader, term := r.leader()
	return leader.ID, term
}

func (r *Route) leader() (_ cluster.Member, term uint64) {
	v := r.view.Load()
	if l := r.local.Load(); l != nil {
		if leader, term := l.Leader(), l.Term(); !l.Standby.Load() || leader.ID != "" && term >= v.term {
			return leader, term
		}
	}
	if !v.newerThan(r.table.viewLifetime()) {
		return cluster.Member{}, v.term
	}
	return v.leader, v.term
}

func (r *Route) follow() {
	leader, _ := r.leader()
	r.sender.Follow(leader)
}

// Servers returns the group's Raft configuration as last seen. It is empty if this node
// does not host the group and has not reached its leader since it started.
func (r *Route) Servers() []cluster.Server {
	v := r.view.Load()
	if l := r.local.Load(); l != nil && (!l.Standby.Load() || v.term == 0) {
		return l.Servers()
	}
	return slices.Clone(v.servers)
}

// AskApplied asks a node, which may be this one, for its applied index. It fails within a second if the node is
// down, stopping or has a stalled disk. It also reaches a replica that is still catching up.
func (r *Route) AskApplied(m cluster.Member) (uint64, error) {
	p := r.table.cfg.Monitor.Progress(r.ID, m)
	return p.Applied, p.Err
}

// KnownIndex is Group.KnownIndex. Without a local replica it is up to a second old.
func (r *Route) KnownIndex(id string) uint64 {
	l, reported := r.local.Load(), r.table.cfg.Monitor.Witness.Applied(id)[r.ID]
	switch {
	case l == nil:
		return reported
	case id == r.table.cfg.Self.ID:
		return l.Applied()
	}
	return max(l.Transport.Follower(raft.ServerID(id), l.Term()).Match, reported)
}
