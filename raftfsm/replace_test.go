package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/raftfsm/internal/cluster"
)

const deadAfter = 6 * time.Second

func removeDead(c *Config) { c.RemoveDeadAfter = deadAfter }

// addHosts starts more nodes, and waits until they vote.
func addHosts(s *sim, count, voters int) {
	s.t.Helper()
	for range count {
		s.newHost().start()
	}
	s.awaitVoters(time.Minute, voters)
}

// leaveTogether stops nodes as leave-on-shutdown does, and returns those that were refused.
func leaveTogether(s *sim, hosts ...*simHost) (refused []*simHost) {
	s.t.Helper()
	ctx, cancel := context.WithTimeout(s.ctx, time.Minute)
	defer cancel()
	began, errs := time.Now(), make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, h := range hosts {
		wg.Go(func() {
			errs[i] = h.node.Load().LeaveBeforeClose(ctx)
			h.stop()
		})
	}
	wg.Wait()
	s.t.Logf("%v stopped in %v", hosts, time.Since(began))
	for i, err := range errs {
		if errors.Is(err, ErrQuorumLoss) && ctx.Err() == nil {
			refused = append(refused, hosts[i])
		} else if err != nil {
			s.t.Fatalf("%v: %v", hosts[i], err)
		}
	}
	return refused
}

// writeThrough writes until the returned function is called, which checks that every write was
// acknowledged and applied once.
func writeThrough(h *simHost) (check func()) {
	var stop atomic.Bool
	var want []string
	s, key, done := h.sim, fmt.Sprint("k", time.Now().UnixNano()), make(chan struct{})
	s.background.Go(func() {
		defer close(done)
		for i := 0; !stop.Load() && s.ctx.Err() == nil; i++ {
			if !h.write(1, fmt.Sprint(key, " ", i), 10*time.Second) {
				s.t.Errorf("write %d through %v failed", i, h)
			}
			want = append(want, fmt.Sprint(i))
			time.Sleep(100 * time.Millisecond)
		}
	})
	return func() {
		stop.Store(true)
		<-done
		if !h.reads(1, 10*time.Second) || !slices.Equal(h.list(1, key), want) {
			s.t.Fatalf("%v has %v after %d writes", h, h.list(1, key), len(want))
		}
	}
}

func awaitExit(h *simHost) {
	h.sim.t.Helper()
	select {
	case <-h.stopped:
	case <-time.After(time.Minute):
		h.sim.t.Fatalf("%v is not told that it was removed", h)
	}
}

func requireRemoved(via *simHost, want ...string) {
	via.sim.t.Helper()
	if got := via.node.Load().Removed(); !slices.Equal(got, want) {
		via.sim.t.Fatalf("%v has tombstones for %v, want %v", via, got, want)
	}
}

// placeGroups assigns groups 0 and 1 to the same number of nodes each.
func placeGroups(s *sim, meta, data []string) {
	s.t.Helper()
	n := s.hosts[0].node.Load()
	if ok, err := n.SetPlacement(s.ctx, n.Placement(), Placement{Groups: 1, Replicas: map[uint32][]string{0: meta, 1: data}}); !ok {
		s.t.Fatal(err)
	}
	s.awaitVoters(time.Minute, len(data))
}

func TestReplaceAndScaleUnderLoad(t *testing.T) {
	short.Skip(t)
	for name, c := range map[string]struct {
		change func(*Config)
		stop   func(s *sim, hosts ...*simHost)
		steps  []int // from nine nodes to three
	}{
		"graceful": {nil, func(s *sim, hosts ...*simHost) { leaveTogether(s, hosts...) }, []int{6}},
		"killed": {removeDead, func(_ *sim, hosts ...*simHost) {
			for _, h := range hosts {
				h.kill()
			}
		}, []int{4, 2}},
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, c.change, func(s *sim) {
				gone := 0
				stopOldest := func(count int) {
					check := writeThrough(s.hosts[len(s.hosts)-1])
					c.stop(s, s.hosts[gone:gone+count]...)
					gone += count
					s.awaitVoters(time.Minute, len(s.hosts)-gone)
					check()
				}
				for range 3 {
					addHosts(s, 1, 4)
					stopOldest(1)
				}
				check := writeThrough(s.hosts[gone])
				addHosts(s, 6, 9)
				check()
				for _, count := range c.steps {
					stopOldest(count)
				}
				s.hosts[gone-1].start()
				awaitExit(s.hosts[gone-1])
			})
		})
	}
}

func TestLastNodeKeepsTheDataWhenAllLeave(t *testing.T) {
	for _, placed := range []bool{false, true} {
		t.Run(fmt.Sprint("placed=", placed), func(t *testing.T) {
			simulate(t, 4, nil, func(s *sim) {
				if placed {
					placeGroups(s, []string{"a"}, []string{"b"})
				}
				s.hosts[0].mustWrite("k kept", time.Minute)
				refused := leaveTogether(s, s.hosts...)
				if len(refused) != 1 {
					s.t.Fatalf("%v remain, want one node", refused)
				}
				last := refused[0]
				<-last.stopped
				last.start()
				s.await(time.Minute, "the last node serves the data", func() bool { return last.reads(1, time.Second) && len(last.list(1, "k")) == 1 })
			})
		})
	}
}

func TestLastMemberIsNotRemovedDuringAHandover(t *testing.T) {
	simulate(t, 2, nil, func(s *sim) {
		placeGroups(s, []string{"a"}, []string{"a"})
		admin := s.hosts[0].node.Load().admin
		if err := admin.RequestRemoval(s.ctx, "a"); err != nil {
			s.t.Fatal(err)
		}
		if err := admin.RequestRemoval(s.ctx, "b"); !errors.Is(err, ErrQuorumLoss) {
			s.t.Fatalf("got %v, want a refusal", err)
		}
	})
}

func TestLeaveWaitsForTheReplacementToVote(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		s.hosts[2].kill()
		time.AfterFunc(4*time.Second, s.newHost().start)
		if refused := leaveTogether(s, s.hosts[0]); refused != nil {
			s.t.Fatal("the node did not leave")
		}
		s.hosts[1].mustWrite("k v", time.Minute)
	})
}

func TestPartitionDoesNotShrinkIntoTwoClusters(t *testing.T) {
	short.Skip(t)
	simulate(t, 3, removeDead, func(s *sim) {
		addHosts(s, 3, 6)
		split := func(at int, cut bool) {
			for _, a := range s.hosts[:at] {
				for _, b := range s.hosts[at:] {
					s.net.SetCut(a.addr, b.addr, cut)
				}
			}
		}
		split(3, true) // each side has enough live members, and no quorum
		time.Sleep(2 * deadAfter)
		split(3, false)
		addHosts(s, 1, 7)
		requireRemoved(s.hosts[0])

		split(3, true)
		s.awaitVoters(time.Minute, 4)
		requireRemoved(s.hosts[3], "a", "b", "c")
		for _, h := range s.hosts[:3] {
			requireRemoved(h)
			if h.write(1, "k minority", time.Second) {
				s.t.Fatalf("%v accepts writes", h)
			}
		}
		split(3, false)
		for _, h := range s.hosts[:3] {
			awaitExit(h)
		}
	})
}

func TestDeadNodeStaysUntilItIsReplaced(t *testing.T) {
	simulate(t, 3, removeDead, func(s *sim) {
		s.hosts[2].kill()
		time.Sleep(2 * deadAfter)
		requireRemoved(s.hosts[0])
		s.newHost().start()
		s.await(time.Minute, "the removal", func() bool { return slices.Equal(s.hosts[0].node.Load().Departed(), []string{"c"}) })
	})
}

func TestDeadLeaderAndLearnerAreRemovedOnTime(t *testing.T) {
	const after = 20 * time.Second
	simulate(t, 3, func(c *Config) { c.RemoveDeadAfter = after }, func(s *sim) {
		addHosts(s, 1, 4)
		leader := s.leading(MetaGroup)
		via := s.others(leader)[0]
		if err := via.node.Load().registry.Register(s.ctx, cluster.Member{ID: "z", PeerAddr: "z:1"}, ""); err != nil {
			s.t.Fatal(err)
		}
		time.Sleep(after - time.Second)
		requireRemoved(via)
		leader.kill()
		time.Sleep(after - time.Second) // too little for a new leader that starts over
		requireRemoved(via, "z")
		s.awaitVoters(time.Minute, 3)
	})
}

func TestNodeThatOthersReachIsNotRemoved(t *testing.T) {
	simulate(t, 3, removeDead, func(s *sim) {
		addHosts(s, 1, 4)
		leader := s.leading(MetaGroup)
		s.net.SetCut(leader.addr, s.hosts[3].addr, true)
		time.Sleep(3 * deadAfter)
		requireRemoved(leader)
	})
}

func TestDeadNodeThatAGroupNeedsIsNotRemoved(t *testing.T) {
	simulate(t, 3, removeDead, func(s *sim) {
		addHosts(s, 1, 4)
		placeGroups(s, []string{"a", "b"}, []string{"c", "d"})
		s.hosts[3].kill()
		time.Sleep(3 * deadAfter)
		requireRemoved(s.hosts[0])
	})
}
