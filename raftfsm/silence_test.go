package raftfsm

import (
	"testing"
	"time"
)

// A follower whose own timer is far from running out votes for another as soon
// as its leader has been silent for the heartbeat timeout. In raft alone the two
// that are left would wait for that timer.
func TestVoteAgainstASilentLeader(t *testing.T) {
	skipIfShort(t)
	nodes := startCluster(t, 3, nil)
	at := (leaderOf(t, nodes, 1) + 1) % 3
	patient := nodes[at]
	conf := patient.Group(1).raft.ReloadableConfig()
	conf.HeartbeatTimeout, conf.ElectionTimeout = time.Hour, time.Hour
	if err := patient.Group(1).raft.ReloadConfig(conf); err != nil {
		t.Fatal(err)
	}
	time.Sleep(2 * patient.cfg.HeartbeatTimeout) // until the timer that runs already has run out, at the latest
	leader := leaderOf(t, nodes, 1)              // which is no longer the first one, if that was held up
	before := patient.Group(1).raft.CurrentTerm()
	if err := nodes[leader].Group(1).raft.Shutdown().Error(); err != nil { // without a word to the others
		t.Fatal(err)
	}
	other := nodes[3-at-leader]
	eventually(t, "the other follower leads", func() bool { return other.Group(1).Leads() })
	if term := patient.Group(1).raft.CurrentTerm(); term <= before {
		t.Errorf("term %d came after %d", term, before)
	}
}
