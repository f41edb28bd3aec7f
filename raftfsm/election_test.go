package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/simnet"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/transport"
)

func (h *simHost) term() uint64 { return h.group(1).replica.Raft.CurrentTerm() }

func (h *simHost) awaitStart() {
	h.sim.t.Helper()
	h.sim.await(time.Minute, h.id+" has started", func() bool { return h.node.Load() != nil })
}

func TestAStaleVoterVotesForNewMembers(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		a, b, stale := s.hosts[0], s.hosts[1], s.hosts[2]
		stale.kill()
		d, e := s.newHost(), s.newHost()
		d.start()
		e.start()
		s.awaitVoters(time.Minute, 5)
		time.Sleep(time.Second)
		a.kill()
		b.kill()
		stale.start()
		d.mustWrite("k v", 5*time.Second)
	})
}

// With the entry that removes it, a node would have the longest log and no right to campaign.
func TestAnInterruptedRemovalLeavesAnElectableMajority(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		removed, other := followers[0], followers[1]
		s.net.SetCut(leader.addr, other.addr, true)
		leader.group(1).replica.Raft.RemoveServer(raft.ServerID(removed.id), 0, 0)
		time.Sleep(100 * time.Millisecond)
		leader.kill()
		other.mustWrite("k v", 5*time.Second)
	})
}

// Raft alone would refuse until the follower's own timer, which is random, has fired too.
func TestVoteAgainstASilentLeader(t *testing.T) {
	short.Keep(t)
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		voter, g := followers[0], followers[0].group(1)
		voter.setIsolated(true)
		time.Sleep(100 * time.Millisecond)
		header, term, silent := scriptedHeader(followers[1].id), voter.term()+1, g.replica.Raft.LastContact().Add(leader.cfg.HeartbeatTimeout)
		for _, at := range []time.Time{silent.Add(-1), silent} {
			time.Sleep(time.Until(at))
			var pre raft.RequestPreVoteResponse
			var vote raft.RequestVoteResponse
			err := errors.Join(
				g.replica.Transport.RequestPreVote("", transport.SelfAddress, &raft.RequestPreVoteRequest{RPCHeader: header, Term: term, LastLogTerm: term}, &pre),
				g.replica.Transport.RequestVote("", transport.SelfAddress, &raft.RequestVoteRequest{RPCHeader: header, Term: term, LastLogTerm: term}, &vote),
			)
			if want := at.Equal(silent); err != nil || pre.Granted != want || vote.Granted != want {
				s.t.Errorf("%v before the timeout: pre-vote %v, vote %v, %v", silent.Sub(at), pre.Granted, vote.Granted, err)
			}
		}
	})
}

func TestElectionsEndOnSlowDisks(t *testing.T) {
	const ms = time.Millisecond
	for name, c := range map[string]struct {
		syncs []time.Duration // of the survivors
		limit time.Duration
	}{
		"150 ms":          {[]time.Duration{150 * ms, 150 * ms}, 10 * time.Second},
		"600 ms":          {[]time.Duration{600 * ms, 600 * ms}, 40 * time.Second},
		"1200 ms":         {[]time.Duration{1200 * ms, 1200 * ms}, 2 * time.Minute},
		"one slow needed": {[]time.Duration{ms, ms, 600 * ms}, 40 * time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 2*len(c.syncs)-1, nil, func(s *sim) {
				time.Sleep(5 * time.Second) // so that the result cannot depend on the first election
				leader, followers := s.roles()
				for i, d := range c.syncs {
					followers[i].setSyncTime(d)
				}
				for _, h := range append(followers[len(c.syncs):], leader) {
					h.setIsolated(true)
				}
				followers[0].mustWrite("k v", c.limit)
				time.Sleep(time.Second)
				if got := followers[0].group(1).replica.Raft.ReloadableConfig().HeartbeatTimeout; got != leader.cfg.HeartbeatTimeout {
					s.t.Errorf("the heartbeat timeout stays at %v", got)
				}
			})
		})
	}
}

func TestTransfersDoNotDelayTheNextElection(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		for range 6 {
			leader, followers := s.roles()
			if err := leader.group(1).leadership.Transfer(followers[0].node.Load().self); err != nil {
				s.t.Fatal(err)
			}
			followers[0].mustWrite("k v", time.Second)
		}
		for _, h := range s.hosts {
			h.setIsolated(true)
		}
		time.Sleep(3 * s.hosts[0].cfg.HeartbeatTimeout) // until no node knows a leader
		for _, h := range s.hosts {
			if got := h.group(1).replica.Raft.ReloadableConfig(); got.HeartbeatTimeout != h.cfg.HeartbeatTimeout || got.ElectionTimeout != h.cfg.ElectionTimeout {
				s.t.Errorf("%v has the timeouts %v and %v, although no election has failed", h, got.HeartbeatTimeout, got.ElectionTimeout)
			}
		}
	})
}

func TestACrashedLeaderIsReplacedAtOnce(t *testing.T) {
	for _, c := range []struct{ nodes, groups int }{{3, 1}, {3, 16}, {5, 2}} {
		t.Run(fmt.Sprintf("%+v", c), func(t *testing.T) {
			simulate(t, c.nodes, func(cfg *Config) { cfg.Groups = c.groups }, func(s *sim) {
				s.keepWriting(s.hosts[0], "k v", 20*time.Millisecond)
				for range 3 {
					time.Sleep(2 * time.Second)
					leader, followers := s.roles()
					term, began := leader.term(), time.Now()
					leader.kill()
					for group := range uint32(c.groups) {
						if !followers[0].write(group+1, "k v", 150*time.Millisecond-time.Since(began)) {
							s.t.Fatalf("group %d does not serve after %v", group+1, time.Since(began))
						}
					}
					if got := followers[0].term(); got != term+1 {
						s.t.Errorf("term %d became %d", term, got)
					}
					leader.start()
				}
			})
		})
	}
}

// Both survivors campaign before either hears of the other.
func TestDistantVotersDoNotSplitTheVote(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		for _, h := range followers {
			s.net.SetLink(h.addr, simnet.Link{Delay: 12 * time.Millisecond})
		}
		time.Sleep(time.Second)
		term := leader.term()
		leader.kill()
		followers[0].mustWrite("k v", time.Second)
		if got := followers[0].term(); got != term+1 {
			s.t.Errorf("term %d became %d", term, got)
		}
	})
}

func TestALiveLeaderIsNotReplacedEarly(t *testing.T) {
	for name, fault := range map[string]func(s *sim, leader *simHost, followers []*simHost){
		"one follower takes it for crashed": func(s *sim, leader *simHost, followers []*simHost) {
			s.refuse(followers[0], leader)
			s.refuse(leader, followers[0])
			s.await(100*time.Millisecond, "the follower suspects a crash", func() bool { return followers[0].node.Load().monitor.Inbound.Crashed(leader.id) })
		},
		"its accept queue is full": func(s *sim, leader *simHost, followers []*simHost) {
			for _, h := range followers {
				s.net.SetRefused(h.addr, leader.addr, true)
			}
		},
		"its connections are reset": func(s *sim, leader *simHost, followers []*simHost) {
			for _, h := range followers {
				for _, conn := range append(s.net.Conns(h.addr, leader.addr), s.net.Conns(leader.addr, h.addr)...) {
					conn.Close()
				}
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, nil, func(s *sim) {
				time.Sleep(2 * time.Second)
				leader, followers := s.roles()
				term := leader.term()
				fault(s, leader, followers)
				time.Sleep(15 * time.Second)
				for _, h := range s.hosts {
					if h.term() != term {
						s.t.Errorf("term %d became %d on %v", term, h.term(), h)
					}
				}
			})
		})
	}
}

// A firewall makes a live leader look crashed to all, while its lease holds.
func TestLeaseReadsRuleOutAnEarlyElection(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.Reads = ReadLease }, func(s *sim) {
		leader, followers := s.roles()
		for _, h := range followers {
			s.refuse(h, leader)
			s.refuse(leader, h)
		}
		term := leader.term()
		time.Sleep(leader.cfg.HeartbeatTimeout * 3 / 4)
		if followers[0].term() != term || followers[1].term() != term {
			s.t.Error("an election started during the lease")
		}
		followers[0].mustWrite("k v", 5*time.Second)
	})
}

func TestALeaderThatCannotBeDialedResigns(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		leader.refuseInbound()
		followers[0].mustWrite("k v", 10*monitor.SurveyInterval)
	})
}

// A voter that receives the leader's entries may still be unable to collect a majority of votes.
// Each transfer to it would leave the group without a leader.
func TestLeadershipDoesNotGoToAVoterThatCannotWin(t *testing.T) {
	for name, c := range map[string]struct {
		size  int
		fault func(s *sim, leader, loser *simHost)
	}{
		"it cannot dial": {3, func(s *sim, _, loser *simHost) {
			for _, other := range s.others(loser) {
				s.refuse(loser, other)
			}
		}},
		"it reaches only the leader": {5, func(s *sim, leader, loser *simHost) {
			for _, other := range s.others(leader, loser) {
				s.net.SetCut(loser.addr, other.addr, true)
			}
		}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, c.size, nil, func(s *sim) {
				leader, followers := s.roles()
				n, loser := leader.node.Load(), followers[0]
				if s.leading(MetaGroup) == loser {
					loser = followers[1]
				}
				c.fault(s, leader, loser)
				time.Sleep(6 * monitor.SurveyInterval)
				term, placement := leader.term(), n.Placement()
				for _, h := range s.hosts {
					placement.Replicas[1] = append(placement.Replicas[1], h.id)
				}
				placement.Leaders[1] = loser.id
				if _, err := n.SetPlacement(s.ctx, n.Placement(), placement); err != nil {
					s.t.Fatal(err)
				}
				time.Sleep(9 * time.Second)
				if got := leader.term(); got != term {
					s.t.Fatalf("the term rose from %d to %d", term, got)
				}
				if !n.monitor.Progress(1, loser.node.Load().self).CutOff {
					s.t.Error("it would succeed a leader that stops")
				}
				for _, other := range s.others(loser) {
					s.net.SetRefused(loser.addr, other.addr, false)
					s.net.SetCut(loser.addr, other.addr, false)
				}
				s.await(10*time.Second, "it leads after the repair", func() bool { return s.leading(1) == loser })
			})
		})
	}
}

func TestAFailedTransferCanBeRepeated(t *testing.T) {
	simulate(t, 2, nil, func(s *sim) {
		leader, followers := s.roles()
		n, term := leader.node.Load(), leader.term()
		leader.group(1).replica.Transport.CloseStreams()
		s.net.SetRefused(leader.addr, followers[0].addr, true)
		for range 3 {
			if n.Transfer(context.Background(), 1) == nil {
				s.t.Fatal("a transfer succeeded without a connection")
			}
			leader.mustWrite("k v", 100*time.Millisecond)
		}
		s.net.SetRefused(leader.addr, followers[0].addr, false)
		s.keepWriting(leader, "k v", time.Millisecond)
		if err := n.Transfer(context.Background(), 1); err != nil {
			s.t.Fatal(err)
		}
		s.await(100*time.Millisecond, "the follower leads the next term", func() bool { return followers[0].group(1).LeaderTerm() == term+1 })
	})
}

func TestATransferWaitsForTheElectionBeforeIt(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, _ := s.roles()
		term := leader.term()
		for i := range 4 {
			if err := leader.node.Load().Transfer(context.Background(), 1); err != nil {
				s.t.Fatalf("transfer %d: %v", i, err)
			}
		}
		s.await(100*time.Millisecond, "each transfer has begun a term", func() bool { return leader.term() == term+4 })
	})
}

// A new leader ends every forwarding stream until its first entry is applied, which takes a while on slow disks.
func TestFollowersPauseBetweenDialsOfALeaderThatIsNotReady(t *testing.T) {
	var dials atomic.Int64
	countDials := func(c *Config) {
		dial := c.Dial
		c.Dial = func(ctx context.Context, network, addr string) (net.Conn, error) {
			dials.Add(1)
			return dial(ctx, network, addr)
		}
	}
	simulate(t, 3, countDials, func(s *sim) {
		leader, followers := s.roles()
		for _, h := range s.hosts {
			h.setSyncTime(100 * time.Millisecond)
		}
		before, began := dials.Load(), time.Now()
		if err := leader.node.Load().Transfer(context.Background(), 1); err != nil {
			s.t.Fatal(err)
		}
		for _, h := range append(followers, leader) {
			h.mustWrite("k v", 2*time.Second)
		}
		took := time.Since(began)
		if n := dials.Load() - before; n > int64(len(followers))*int64(took/cluster.RetryDelay) {
			s.t.Errorf("%d connections in %v", n, took)
		}
	})
}

// The replaying node is needed for the majority, whichever of the two has the longer log.
func TestAReplayingNodeDoesNotStallTheGroup(t *testing.T) {
	for name, c := range map[string]struct {
		entries int // after the slow ones
		longest bool
		missed  bool // the node was down while the entries were committed
	}{
		"it has the longest log":   {longest: true},
		"more than raft can queue": {entries: 3000},
		"both":                     {entries: 3000, longest: true},
		"it missed the entries":    {missed: true},
	} {
		t.Run(name, func(t *testing.T) {
			if c.entries > 0 && !c.longest {
				short.Skip(t) // "both" also fills the queue
			}
			simulate(t, 3, nil, func(s *sim) {
				leader, followers := s.roles()
				replaying, ready := followers[0], followers[1]
				if c.missed {
					replaying.kill()
					time.Sleep(time.Second) // from now on the leader retries one request
				}
				for i := range 5 + c.entries {
					leader.mustWrite([]string{"slow x", "k v"}[min(i/5, 1)], time.Second)
				}
				replaying.kill()
				time.Sleep(time.Second) // or a request held for the next heartbeat batch may reach the new process
				replaying.slowTime.Store(int64(10 * time.Second))
				replaying.start()
				time.Sleep(2 * time.Second)
				if c.longest {
					for _, conn := range s.net.Conns(leader.addr, ready.addr) {
						conn.Silence()
					}
					leader.mustWrite("k v", time.Second)
				}
				leader.kill()
				ready.mustWrite("k v", 3*time.Second)
				for range 500 {
					ready.mustWrite("k v", 100*time.Millisecond)
				}
				if !replaying.group(1).replica.Transport.Replaying() {
					s.t.Fatal("the replay ended too early for this test")
				}
				if !replaying.reads(1, time.Minute) || !slices.Equal(replaying.list(1, "k"), ready.list(1, "k")) {
					s.t.Error("the replay does not end")
				}
			})
		})
	}
}

func TestIntactVotersStartBesideANodeThatBootstrappedAgain(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		wiped, intact := s.hosts[0], s.hosts[1:]
		wiped.mustWrite("k precious", time.Second)
		for _, h := range s.hosts {
			h.kill()
			<-h.stopped
		}
		if err := os.RemoveAll(wiped.cfg.Dir); err != nil {
			s.t.Fatal(err)
		}
		wiped.cfg.BootstrapExpect, wiped.cfg.Join = 1, nil
		wiped.start()
		wiped.awaitStart()
		for _, h := range intact {
			h.start()
			h.awaitStart()
		}
		if !intact[0].reads(1, 5*time.Second) || !slices.Equal(intact[0].list(1, "k"), []string{"precious"}) {
			s.t.Error("the intact voters do not serve their data")
		}
		s.await(5*time.Second, "the operator is told", func() bool {
			return strings.Contains(s.logText(), "another cluster has a member at this node's address")
		})
	})
}

// requireStableLeader writes through a node for several election timeouts. Its leader and term must not change.
func requireStableLeader(h *simHost) {
	h.sim.t.Helper()
	before := h.group(1).Status()
	for end := time.Now().Add(10 * h.cfg.ElectionTimeout); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
		h.mustWrite("stable v", time.Second)
	}
	if after := h.group(1).Status(); after.Term != before.Term || after.Leader != before.Leader {
		h.sim.t.Errorf("term %d under %s became term %d under %s", before.Term, before.Leader, after.Term, after.Leader)
	}
}

// Without pre-votes the node would keep raising the term, and depose the leader each time.
func TestANodeThatHearsNothingDoesNotDisturb(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		deaf, term := followers[0], leader.term()
		leader.mustWrite("k before", time.Second)
		deaf.refuseInbound()
		s.await(5*time.Second, "the node misses its leader", func() bool { return deaf.group(1).Status().Leader == "" })
		requireStableLeader(leader)
		for _, h := range s.others(deaf) {
			s.net.SetRefused(h.addr, deaf.addr, false)
		}
		requireStableLeader(leader)
		if !deaf.reads(1, time.Second) || deaf.term() != term || !slices.Equal(deaf.list(1, "k"), []string{"before"}) {
			s.t.Errorf("it came back with %v in term %d, want term %d", deaf.list(1, "k"), deaf.term(), term)
		}
	})
}

// requireQuietRemoval removes one of three nodes, and starts it if it is down. While it keeps
// running, it must neither serve nor cause an election.
func requireQuietRemoval(s *sim, removed *simHost) {
	s.t.Helper()
	via := s.others(removed)[0]
	removed.lingers.Store(true)
	if err := via.node.Load().Remove(patientContext(s.t), removed.id); err != nil {
		s.t.Fatal(err)
	}
	s.awaitVoters(5*time.Second, 2)
	removed.start()
	removed.awaitStart()
	requireLeft(s.t, removed.node.Load())
	requireStableLeader(via)
	if removed.group(1).replica.ServingTerm() != 0 || removed.reads(1, time.Second) {
		s.t.Error("the removed node still leads or serves linearizable reads")
	}
}

func TestALeaderThatIsRemovedGoesQuietly(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, _ := s.roles()
		requireQuietRemoval(s, leader)
	})
}

// The node returns with a configuration in which it still has a vote.
func TestANodeRemovedWhileAwayGoesQuietly(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		_, followers := s.roles()
		followers[0].kill()
		requireQuietRemoval(s, followers[0])
	})
}
