package raftfsm

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"coordd/internal/testing/simnet"
	"coordd/internal/wait"
)

// reconfigure restarts the node with other settings.
func (h *simHost) reconfigure(reads ReadLevel, timeout time.Duration) {
	h.kill()
	h.cfg.Reads, h.cfg.HeartbeatTimeout, h.cfg.ElectionTimeout = reads, timeout, timeout
	h.start()
}

// The candidate's pre-vote may be older than the voter's last contact with the leader.
func TestAnEarlyElectionDoesNotOverrideALiveLeader(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.HeartbeatTimeout = 3 * time.Second }, func(s *sim) {
		leader, followers := s.roles()
		candidate, voter := followers[0], followers[1]
		if err := voter.node.Load().Drain(s.ctx, voter.id); err != nil { // so that it does not campaign
			s.t.Fatal(err)
		}
		time.Sleep(3 * time.Second)
		term := leader.term()
		s.net.SetLink(candidate.addr, simnet.Link{Delay: 20 * time.Millisecond})
		for _, h := range followers {
			s.refuse(h, leader)
			s.refuse(leader, h)
		}
		if !wait.Until(s.ctx, time.Second, time.Millisecond, func() bool { return candidate.term() > term }) {
			s.t.Fatal("no early election")
		}
		s.net.SetCut(candidate.addr, voter.addr, true) // holds back its request for a vote
		s.net.SetRefused(leader.addr, voter.addr, false)
		s.net.SetRefused(voter.addr, leader.addr, false)
		time.Sleep(800 * time.Millisecond)
		s.net.SetCut(candidate.addr, voter.addr, false)
		time.Sleep(200 * time.Millisecond)
		if voter.term() != term {
			s.t.Error("the voter has abandoned a leader that it hears")
		}
	})
}

func TestLeaseReadsAreLinearizableUnderMixedSettings(t *testing.T) {
	const long, short = 2 * time.Second, 500 * time.Millisecond
	faults := map[string]func(leader, follower *simHost){
		"partition": func(leader, _ *simHost) { leader.setIsolated(true) },
		"firewall":  func(leader, h *simHost) { h.sim.refuse(h, leader); h.sim.refuse(leader, h) },
		"restart":   func(leader, h *simHost) { leader.setIsolated(true); h.reconfigure(ReadQuorum, 100*time.Millisecond) },
	}
	for name, fault := range faults {
		for _, reads := range []ReadLevel{ReadQuorum, ReadLease, ReadStale} {
			for _, timeout := range []time.Duration{short, long} {
				t.Run(fmt.Sprint(name, ",", reads, ",", timeout), func(t *testing.T) {
					simulate(t, 3, func(c *Config) { c.Reads, c.HeartbeatTimeout = ReadLease, long }, func(s *sim) {
						leader, followers := s.roles()
						for _, h := range followers {
							h.reconfigure(reads, timeout)
							s.await(time.Minute, "it is back", func() bool { return h.reads(1, time.Second) })
						}
						time.Sleep(long) // until earlier leases have ended
						leader.mustWrite("k old", time.Second)
						if s.leading(1) != leader || !leader.reads(1, time.Second) {
							s.t.Fatal("the leader has changed or does not read")
						}
						for _, h := range followers {
							fault(leader, h)
						}
						if leased := leader.reads(1, time.Millisecond); leased != (reads == ReadLease) {
							s.t.Errorf("it has a lease: %v", leased)
						}
						s.await(time.Minute, "the others write", func() bool { return followers[0].write(1, "k new", time.Minute) })
						if leader.reads(1, time.Millisecond) && !slices.Contains(leader.list(1, "k"), "new") {
							s.t.Error("the old leader serves a stale read")
						}
					})
				})
			}
		}
	}
}
