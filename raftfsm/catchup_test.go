package raftfsm

import (
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/simnet"
)

func TestADistantNodeCatchesUpUnderWrites(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, _ := s.roles()
		s.keepWriting(leader, "k v", 2*time.Millisecond)
		time.Sleep(2 * time.Second)
		far := s.newHost()
		s.net.SetLink(far.addr, simnet.Link{Delay: 100 * time.Millisecond})
		far.start()
		s.awaitVoters(10*time.Second, 4)
		if !far.reads(1, time.Second) {
			s.t.Error("the distant node does not serve reads")
		}
	})
}

// A request of the largest size would take 20 s.
func TestANodeOnASlowLinkCatchesUp(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		leader, followers := s.roles()
		slow := followers[0]
		slow.kill()
		for range 1000 {
			leader.mustWrite("k "+strings.Repeat("x", 6000), time.Second)
		}
		s.net.SetLink(slow.addr, simnet.Link{Rate: 200 << 10})
		slow.start()
		slow.awaitStart()
		s.await(50*time.Second, "it has all 6 MB", func() bool { return len(slow.list(1, "k")) == 1000 })
	})
}

// outrun writes until the leader's log no longer has what an absent follower needs.
func outrun(leader *simHost, word string) {
	g := leader.group(1)
	for absent := g.replica.Raft.LastIndex(); g.Status().FirstLog <= absent+1; {
		leader.mustWrite("k "+word, time.Second)
	}
}

func fewSnapshotEntries(c *Config) { c.SnapshotEntries = 20 }

func TestAReturningNodeIsServedAtOnce(t *testing.T) {
	absences := []time.Duration{15 * time.Second, 400 * time.Second}
	for name, meanwhile := range map[string]func(leader *simHost){
		"entries":    func(leader *simHost) { leader.mustWrite("k v", time.Second) },
		"a snapshot": func(leader *simHost) { outrun(leader, "v") },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, fewSnapshotEntries, func(s *sim) {
				leader, followers := s.roles()
				for _, away := range absences {
					followers[0].kill()
					meanwhile(leader)
					time.Sleep(away)
					followers[0].start()
					followers[0].awaitStart()
					if !followers[0].reads(1, 500*time.Millisecond) {
						s.t.Fatalf("after %v it has to wait", away)
					}
				}
			})
		})
	}
}

// startSnapshotTransfer returns once a follower is receiving a snapshot of 2 MB or more.
func startSnapshotTransfer(s *sim) (leader, follower *simHost, conn *simnet.Conn) {
	leader, followers := s.roles()
	follower = followers[0]
	follower.kill()
	outrun(leader, strings.Repeat("x", 100<<10))
	s.net.SetLink(follower.addr, simnet.Link{Rate: 4 << 20})
	follower.start()
	s.await(10*time.Second, "the snapshot is on its way", func() bool {
		conns := s.net.Conns(leader.addr, follower.addr)
		at := slices.IndexFunc(conns, func(c *simnet.Conn) bool { return c.Written() > 2<<20 })
		if at >= 0 {
			conn = conns[at]
		}
		return at >= 0
	})
	return leader, follower, conn
}

func TestASilentSnapshotConnectionIsGivenUp(t *testing.T) {
	simulate(t, 3, fewSnapshotEntries, func(s *sim) {
		_, follower, conn := startSnapshotTransfer(s)
		conn.Silence()
		if !follower.reads(1, 10*time.Second) {
			s.t.Error("the snapshot is not sent again")
		}
	})
}

func TestANodeThatFailsDuringASnapshotIsServedAtOnce(t *testing.T) {
	simulate(t, 3, fewSnapshotEntries, func(s *sim) {
		leader, follower, _ := startSnapshotTransfer(s)
		follower.kill()
		time.Sleep(45 * time.Second)
		outrun(leader, "v") // nothing holds back compaction
		s.net.SetLink(follower.addr, simnet.Link{})
		follower.start()
		follower.awaitStart()
		if !follower.reads(1, 500*time.Millisecond) {
			s.t.Error("it has to wait")
		}
	})
}

// The former leader is still retrying the follower when it receives its successor's entries.
func TestADeposedLeaderPassesOnNoEntries(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		old, followers := s.roles()
		next, cutOff := followers[0], followers[1]
		s.refuse(old, cutOff)
		s.refuse(next, cutOff)
		old.mustWrite("k 1", time.Second)
		time.Sleep(100 * time.Millisecond)
		old.mustWrite("k 2", time.Second)
		if err := old.group(1).leadership.Transfer(next.node.Load().self); err != nil {
			s.t.Fatal(err)
		}
		next.mustWrite("k 3", time.Second)
		before := cutOff.group(1).replica.Raft.LastIndex()
		s.net.SetRefused(old.addr, cutOff.addr, false)
		time.Sleep(2 * time.Second)
		if last := cutOff.group(1).replica.Raft.LastIndex(); last != before {
			s.t.Errorf("the former leader has sent entries %d to %d", before+1, last)
		}
	})
}

// Releases 0.1.0 and 0.2.0 can leave a directory like this.
func TestALogAheadOfTheStoredTermStarts(t *testing.T) {
	cfg := crashConfig(t, t.TempDir(), "wal")
	p := startScripted(t, cfg)
	log := bootstrapLog().withWrites(2, 1).withWrites(3, 1)
	p.replicate(2, log, 3)
	p.node.stop()
	requireHealthyDir(t, cfg.Dir)
	p = startScripted(t, cfg)
	if term := p.node.host.get(1).replica.Raft.CurrentTerm(); term != 3 {
		t.Errorf("it starts in term %d", term)
	}
	if p.requestVote(scriptedHeader("b"), 3, log) {
		t.Error("it votes in a term that has had a leader")
	}
	p.replicate(3, log, 3)
	if got := p.node.toys[1].list("k"); !slices.Equal(got, log.values()) {
		t.Errorf("it has %.6q", got)
	}
}

// Both the transfer and the entries after it outlast many compactions. The network buffers the
// whole snapshot, so the leader waits long for the reply.
func TestASlowFollowerNeedsOneSnapshot(t *testing.T) {
	simulate(t, 3, func(c *Config) { c.SnapshotEntries, c.DiskReserve = 10, func() int64 { return 1 } }, func(s *sim) {
		leader, followers := s.roles()
		slow := followers[0]
		slow.kill()
		outrun(leader, strings.Repeat("x", 30<<10))
		s.keepWriting(leader, "k "+strings.Repeat("x", 5000), 100*time.Millisecond)
		s.net.SetLink(slow.addr, simnet.Link{Rate: 70 << 10})
		slow.start()
		slow.awaitStart()
		installs, last := 0, Status{}
		s.await(time.Minute, "it has caught up", func() bool {
			status := slow.group(1).Status()
			if last.Installing && status.Snapshot != last.Snapshot {
				installs++
			}
			last = status
			return status.Applied+10 > leader.group(1).Status().Commit
		})
		if installs != 1 {
			s.t.Errorf("it has installed %d snapshots", installs)
		}
	})
}
