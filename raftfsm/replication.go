package raftfsm

import (
	"time"

	"github.com/hashicorp/raft"
)

// Follower is a leader's record of another member of its group.
type Follower struct {
	Server
	Match      uint64    // the last entry that it is known to have; 0 if unknown
	LastReply  time.Time // zero if it has not answered in this term
	Installing bool      // a snapshot is being sent to it
}

// Followers returns the progress of the other members, or nil unless this node is the
// leader. It does not wait.
func (g *Group) Followers() []Follower {
	if g.raft.State() != raft.Leader {
		return nil
	}
	var list []Follower
	for _, s := range g.raft.GetConfiguration().Configuration().Servers {
		if id := string(s.ID); id != g.node.id {
			f := g.trans.Follower(s.ID, g.raft.CurrentTerm())
			list = append(list, Follower{Server{id, string(s.Address), s.Suffrage == raft.Voter}, g.KnownIndex(id), f.LastReply, f.Installing})
		}
	}
	return list
}

// KnownIndex returns the last entry that a node is known to have, or 0. A leader learns it
// from acknowledgments, and other nodes from the state hashes exchanged every second.
func (g *Group) KnownIndex(id string) uint64 {
	if id == g.node.id {
		return g.fsm.applied.value.Load()
	}
	return max(g.trans.Follower(raft.ServerID(id), g.raft.CurrentTerm()).Match, g.node.witness.of(id)[g.ID])
}

// AskApplied asks a node, which may be this one or run an older release, for its applied
// index. It fails within a second if the node is down, stopping or has a stalled disk.
func (g *Group) AskApplied(m Member) (uint64, error) { return g.route.appliedOn(m) }

// AskApplied is Group.AskApplied. It also reaches a replica that is still catching up.
func (r *Route) AskApplied(m Member) (uint64, error) { return r.appliedOn(m) }

// KnownIndex is Group.KnownIndex. Without a local replica it is up to a second old.
func (r *Route) KnownIndex(id string) uint64 {
	if g := r.replica.Load(); g != nil {
		return g.KnownIndex(id)
	}
	return r.node.witness.of(id)[r.ID]
}
