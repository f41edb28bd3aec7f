package raftfsm

import (
	"testing"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/entry"
)

// tell sends one node what a leader of the next term would, through another.
func tell(t *testing.T, from, to *testNode, req *raft.AppendEntriesRequest) {
	t.Helper()
	req.RPCHeader = raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(from.ID()), Addr: []byte(from.cfg.PeerAddr)}
	id, addr := raft.ServerID(to.ID()), raft.ServerAddress(to.cfg.PeerAddr)
	if err := from.Group(1).replica.Transport.AppendEntries(id, addr, req, &raft.AppendEntriesResponse{}); err != nil {
		t.Fatal(err)
	}
}

// A leader that hears of a newer one writes nothing in the newer one's term.
func TestADeposedLeaderWritesNoEntryOfTheNextTerm(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	l := leaderOf(t, nodes, 1)
	propose(t, nodes[l], "a b")
	old := nodes[l].Group(1)
	term, last := old.replica.Raft.CurrentTerm(), old.replica.Raft.LastIndex()
	tell(t, nodes[(l+1)%3], nodes[l], &raft.AppendEntriesRequest{Term: term + 1})
	_ = old.replica.Commit(entry.Tick, old.Now(), 0)
	var e raft.Log
	if old.replica.Log.GetLog(last+1, &e) == nil && e.Term == term+1 && old.replica.Raft.CurrentTerm() == term+1 {
		t.Errorf("it led in term %d and wrote entry %d of term %d", term, e.Index, e.Term)
	}
}

// A node commits what its leader has compared, and nothing that it has behind that.
func TestOnlyWhatWasComparedIsCommitted(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	l := leaderOf(t, nodes, 1)
	propose(t, nodes[l], "a b")
	node, next := nodes[(l+1)%3], nodes[(l+2)%3]
	g := node.Group(1)
	testwait.Until(t, "both have the same log", func() bool { return g.replica.Raft.LastIndex() == nodes[l].Group(1).replica.Raft.LastIndex() })
	var last raft.Log
	if err := g.replica.Log.GetLog(g.replica.Raft.LastIndex(), &last); err != nil {
		t.Fatal(err)
	}
	term := g.replica.Raft.CurrentTerm() + 1
	overruled := &raft.Log{Index: last.Index + 1, Term: term, Type: raft.LogNoop}
	tell(t, next, node, &raft.AppendEntriesRequest{Term: term, PrevLogEntry: last.Index, PrevLogTerm: last.Term, Entries: []*raft.Log{overruled}})
	tell(t, next, node, &raft.AppendEntriesRequest{Term: term, PrevLogEntry: last.Index, PrevLogTerm: last.Term, LeaderCommitIndex: last.Index + 1})
	if g.replica.Raft.CurrentTerm() == term && g.replica.Raft.CommitIndex() > last.Index {
		t.Errorf("entry %d is committed, and nobody has compared it", g.replica.Raft.CommitIndex())
	}
}

// Leadership is not handed to a node whose disk hangs, and failed transfers do not block the log.
func TestWhoMayTakeOver(t *testing.T) {
	short.Skip(t)
	nodes, logOf := startBreakable(t, nil)
	l := leaderOf(t, nodes, 1)
	lead, sick := nodes[l], nodes[(l+1)%3]
	g, member := lead.Group(1), Member{ID: sick.ID(), PeerAddr: sick.cfg.PeerAddr}
	propose(t, lead, "k a")
	testwait.Until(t, "it has caught up", func() bool { return g.leadership.CaughtUp(member) })
	gate := make(chan struct{})
	logOf(sick).hang.Store(&gate)
	t.Cleanup(func() { logOf(sick).hang.Store(nil); close(gate) })
	propose(t, lead, "k b")
	testwait.Until(t, "it is known to hang", func() bool { return !g.leadership.CaughtUp(member) })
	for range 3 {
		if g.leadership.Transfer(member) == nil {
			t.Fatal("it took over")
		}
	}
	propose(t, lead, "k c")
}
