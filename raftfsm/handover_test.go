package raftfsm

import (
	"strings"
	"testing"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/testwait"
)

// A leader's word that another node is to take over comes when that leader is one of the
// past: it is not obeyed, and the present one keeps its term.
func TestALateHandoverIsNotObeyed(t *testing.T) {
	nodes := startCluster(t, 3, func(c *Config) { c.Reads = ReadLease })
	at := leaderOf(t, nodes, 1)
	past, heir := nodes[at].Group(1), nodes[(at+1)%3]
	say := func(term uint64) error {
		return past.replica.Transport.StartElection(raft.ServerID(heir.ID()), raft.ServerAddress(heir.cfg.PeerAdvertise), term)
	}
	term := heir.Group(1).replica.Raft.CurrentTerm()
	if err := say(term - 1); err == nil || !strings.Contains(err.Error(), "leader has been elected") {
		t.Errorf("the word of an earlier term: %v", err)
	}
	if err := say(heir.Group(1).replica.Raft.CurrentTerm()); err != nil {
		t.Errorf("the word of this term: %v", err)
	}
	// A node whose log is behind loses the election, so it is told again once it follows a leader.
	testwait.Until(t, "the heir leads", func() bool {
		g := heir.Group(1)
		if _, leader := g.replica.Raft.LeaderWithID(); leader != "" && g.replica.Raft.State() == raft.Follower && g.replica.Raft.LastIndex() == past.replica.Raft.LastIndex() {
			_ = say(g.replica.Raft.CurrentTerm())
		}
		return g.Leads()
	})
}
