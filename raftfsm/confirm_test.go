package raftfsm

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"coordd/raftfsm/internal/replica"
)

// A leader whose connections to its followers are routed back to itself is no majority. The long
// timeouts keep it from stepping down during the read.
func TestALeaderDoesNotConfirmItself(t *testing.T) {
	var looped atomic.Bool
	change := func(c *Config) {
		dial, self := c.Dial, c.PeerAdvertise
		c.HeartbeatTimeout, c.ElectionTimeout = 5*time.Second, 5*time.Second
		c.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			if looped.Load() {
				addr = self
			}
			return dial(ctx, network, addr)
		}
	}
	simulate(t, 3, change, func(s *sim) {
		leader, followers := s.roles()
		for _, h := range followers {
			h.kill()
		}
		looped.Store(true)
		if leader.reads(1, time.Second) || !leader.group(1).Leads() {
			s.t.Error("want a leader that cannot confirm a read")
		}
	})
}

// A follower applies a lone write long before raft's CommitTimeout would tell it of the commit,
// whether or not a read waits for it.
func TestFollowersHearOfCommits(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		leader.mustWrite("k 1", time.Second)
		if !followers[0].reads(1, replica.CommitTimeout/2) {
			s.t.Error("a read waits for the next append")
		}
		time.Sleep(time.Second)
		leader.mustWrite("k 2", time.Second)
		time.Sleep(replica.CommitTimeout / 2)
		if got := followers[1].list(1, "k"); len(got) != 2 {
			s.t.Errorf("a follower without reads has applied %v", got)
		}
	})
}
