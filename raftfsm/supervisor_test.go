package raftfsm

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestALeaderThatLosesLargePacketsIsReplaced(t *testing.T) {
	for _, c := range []struct {
		nodes, mtu int
		atLeader   bool
	}{{3, 1400, false}, {3, 1400, true}, {5, 1400, false}, {3, 8000, true}} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			simulate(t, c.nodes, func(c *Config) { c.Groups = 2 }, func(s *sim) {
				time.Sleep(10 * time.Second) // the leaders spread
				leader, followers := s.roles()
				large := "k " + strings.Repeat("x", 2*c.mtu)
				leader.setMTU(c.mtu)
				if c.atLeader {
					s.keepWriting(leader, large, time.Second)
				}
				s.await(5*time.Second, "the status shows it", func() bool {
					return slices.ContainsFunc(leader.group(1).Followers(), func(f Follower) bool { return f.Stalled })
				})
				followers[0].mustWrite(large, 10*time.Second)
				for range 30 {
					time.Sleep(time.Second)
					followers[1].mustWrite(large, time.Second)
				}
				leader.setMTU(0)
				leader.mustWrite(large, 10*time.Second)
			})
		})
	}
}

func TestAStalledLeaderGivesWayToAMajorityThatItCannotSee(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		leader.setMTU(1400)
		s.net.SetCut(leader.addr, followers[1].addr, true)
		followers[0].mustWrite("k "+strings.Repeat("x", 3000), 15*time.Second)
	})
}

func TestAFollowerThatLosesLargePacketsCausesNoElection(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		term := leader.term()
		followers[0].setMTU(1400)
		leader.mustWrite("k "+strings.Repeat("x", 3000), time.Second)
		time.Sleep(20 * time.Second)
		if leader.group(1).LeaderTerm() != term {
			s.t.Error("the leader has changed")
		}
		for _, f := range leader.group(1).Followers() {
			if f.Stalled != (f.ID == followers[0].id) {
				s.t.Errorf("%+v", f)
			}
		}
	})
}

func TestAStarvedLeaderHandsOver(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.Groups = 3 }, func(s *sim) {
		time.Sleep(10 * time.Second) // the leaders spread
		leader, followers := s.roles()
		leader.setStarved(true)
		time.Sleep(5 * time.Second)
		for range 20 {
			followers[0].mustWrite("k v", starvedDelay)
			time.Sleep(time.Second)
		}
		leader.setStarved(false)
		s.await(time.Minute, "it gets its group back", func() bool { return s.leading(1) == leader })
	})
}

func TestStarvationCausesNoFlapping(t *testing.T) {
	for name, c := range map[string]struct {
		starved   func(h *simHost) bool
		elections uint64
	}{
		"all nodes":       {func(*simHost) bool { return true }, 0},
		"whichever leads": {func(h *simHost) bool { return h.group(1).Leads() }, 2},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, nil, func(s *sim) {
				time.Sleep(5 * time.Second)
				term := s.hosts[0].term()
				for range 50 {
					for _, h := range s.hosts {
						h.setStarved(c.starved(h))
					}
					time.Sleep(time.Second)
				}
				if got := s.hosts[0].term() - term; got != c.elections {
					s.t.Errorf("%d elections, want %d", got, c.elections)
				}
			})
		})
	}
}
