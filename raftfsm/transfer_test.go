package raftfsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/peer"
)

// In an idle group all logs are equally long, and raft would pick the first voter.
func TestShutdownTransfersToALiveVoter(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 5, func(c *Config) { c.HeartbeatTimeout = quietHeartbeat })
	for _, n := range nodes {
		read(t, n, "k")
	}
	leader := nodes[leaderOf(t, nodes, 1)]
	g := leader.Group(1)
	dead := slices.DeleteFunc(g.replica.Voters(), func(m Member) bool { return m.ID == leader.ID() })[0].ID
	nodes[slices.IndexFunc(nodes, func(n *testNode) bool { return n.ID() == dead })].stop()
	if err := g.leadership.Resign(); err != nil {
		t.Fatal(err)
	}
	testwait.Until(t, "the leader has handed over", func() bool { return !g.Leads() })
}

// The leader's pooled connections date from its election, and died with the old process.
func TestTransferToARestartedNode(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, func(c *Config) { c.HeartbeatTimeout = time.Second })
	at := leaderOf(t, nodes, 1)
	g, follower := nodes[at].Group(1), nodes[(at+1)%3]
	follower.stop()
	follower = start(t, follower.cfg)
	propose(t, follower, "k v")
	if err := g.leadership.Transfer(follower.self); err != nil {
		t.Error(err)
	}
}

// When the log pauses, a successor with a slower disk than the leader's has several entries in
// flight, and syncs each. That takes longer than two election timeouts.
func TestTransferWithSlowDisks(t *testing.T) {
	t.Parallel()
	simulate(t, 3, nil, func(s *sim) {
		s.keepWriting(s.hosts[0], "k v", 100*time.Millisecond)
		for i := range 6 {
			leader, followers := s.roles()
			leader.setSyncTime(150 * time.Millisecond)
			for _, h := range followers {
				h.setSyncTime(300 * time.Millisecond)
			}
			time.Sleep(5*time.Second + time.Duration(i)*50*time.Millisecond) // at another point of a sync each time
			if err := leader.group(1).leadership.Transfer(followers[0].node.Load().self); err != nil {
				s.t.Fatalf("transfer %d: %v", i, err)
			}
		}
	})
}

// With TLS, the first request on a connection takes longer than the default timeouts.
func TestADistantSuccessorNeedsOneElection(t *testing.T) {
	t.Parallel()
	const roundTrip = 180 * time.Millisecond
	proof, err := peer.SecretProof([]string{strings.Repeat("0123456789abcdef", 2)})
	if err != nil {
		t.Fatal(err)
	}
	simulate(t, 3, func(c *Config) { c.Proof = proof }, func(s *sim) {
		for _, h := range s.hosts {
			s.net.SetLink(h.addr, simnet.Link{Delay: roundTrip / 4})
		}
		for i := range 5 {
			leader, followers := s.roles()
			next := followers[0]
			next.kill()
			next.start()
			next.awaitStart()
			next.mustWrite("k v", 10*time.Second)
			term := leader.group(1).replica.Term()
			if err := leader.group(1).leadership.Transfer(next.node.Load().self); err != nil {
				s.t.Fatalf("transfer %d: %v", i, err)
			}
			s.await(roundTrip, "the successor has its votes", next.group(1).replica.IsLeader)
			time.Sleep(3 * time.Second)
			if elections := next.group(1).replica.Term() - term; elections != 1 || s.leading(1) != next {
				s.t.Fatalf("transfer %d to %v: %v leads after %d elections", i, next, s.leading(1), elections)
			}
		}
	})
}
