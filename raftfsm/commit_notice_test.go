package raftfsm

import (
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/simnet"
)

// The leader commits with the other follower, so its notice can reach this one before, during or
// after the append. Raft alone would repeat the commit index 50 to 100 ms later.
func TestAFollowerAppliesAnEntryOnceItHasIt(t *testing.T) {
	const delay = 20 * time.Millisecond
	word := strings.Repeat("w", 100_000)
	for name, slowDown := range map[string]func(*simHost){
		"before": func(h *simHost) {
			h.sim.net.ChangeLink(h.addr, func(l *simnet.Link) { l.Rate = len(word) * int(time.Second/delay) })
		},
		"during": func(h *simHost) { h.setSyncTime(delay) },
		"after":  func(*simHost) {},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, nil, func(s *sim) {
				time.Sleep(10 * time.Second) // for the leaders to spread
				leader, followers := s.roles()
				slowDown(followers[0])
				for written := 1; written <= 3; written++ {
					time.Sleep(2 * time.Second)
					leader.mustWrite("k "+word, delay/2)
					time.Sleep(delay + delay/2)
					if got := len(followers[0].list(1, "k")); got != written {
						t.Fatalf("the follower has applied %d of %d entries", got, written)
					}
				}
			})
		})
	}
}

func TestAFollowersReadWaitsForNoLaterSync(t *testing.T) {
	const syncTime = 40 * time.Millisecond
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		for _, h := range s.hosts {
			h.setSyncTime(syncTime)
		}
		for range 3 { // until the leader has forgotten the fast syncs, for which it pipelines entries
			leader.mustWrite("k v", time.Second)
			time.Sleep(11 * time.Second)
		}
		s.keepWriting(leader, "k v", syncTime/4)
		for i := range 10 {
			time.Sleep(syncTime + syncTime/7)
			if !followers[0].reads(1, syncTime/4) {
				s.t.Errorf("read %d has waited", i)
			}
		}
	})
}
