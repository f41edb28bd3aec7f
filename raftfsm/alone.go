package raftfsm

import (
	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/transport"
)

// standAlone has a node that is the only voter of a group elect itself at once,
// where it would wait for the word of a leader that cannot be: half a second to a
// second at each start. It tells its own raft what a leader that hands over would
// say (TimeoutNow; Ongaro's dissertation, 3.10).
func (g *Group) standAlone() {
	if g.abstains.Load() || !g.alone() {
		return
	}
	// If it gets lost the election comes in its own time.
	_ = g.trans.StartElection(raft.ServerID(g.node.id), transport.SelfAddress, g.raft.CurrentTerm())
}

// alone tells whether this node is the only voter of the group.
func (g *Group) alone() bool {
	voter := false
	for _, s := range g.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter && string(s.ID) != g.node.id {
			return false
		}
		voter = voter || s.Suffrage == raft.Voter
	}
	return voter
}
