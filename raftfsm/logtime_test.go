package raftfsm

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/clock"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/storage"
)

const hourMillis = 3_600_000

// skewedClock is the system clock with an adjustable error in its wall time.
type skewedClock struct {
	clock.System
	skew atomic.Int64 // ms
}

func (c *skewedClock) Wall() int64 { return c.System.Wall() + c.skew.Load() }

func withSkewedClock(cfg *Config) {
	cfg.hooks.Clock = &skewedClock{System: clock.System{Start: time.Now()}}
}

func (n *testNode) skewClock(ms int64) { n.cfg.hooks.Clock.(*skewedClock).skew.Store(ms) }

// hoursAhead rounds the distance of a Unix time (ms) from the true time to whole hours.
func hoursAhead(ms int64) int { return int(time.Until(time.UnixMilli(ms)).Round(time.Hour).Hours()) }

func (n *testNode) waitForClocks(t *testing.T, logHours, wallHours int) {
	t.Helper()
	testwait.Until(t, fmt.Sprintf("log time is %d h ahead and wall time %d h", logHours, wallHours), func() bool {
		propose(t, n, "k v")
		read(t, n, "k")
		f := n.Group(1).replica
		return hoursAhead(f.LogTime()) == logHours && hoursAhead(f.LogTime()+f.WallOffset()) == wallHours
	})
}

func (n *testNode) waitForSurveys(t *testing.T, count int) {
	t.Helper()
	for range count {
		last := n.monitor.Latest()
		testwait.Until(t, "another survey", func() bool { return n.monitor.Latest() != last })
	}
}

func TestWallTimeFollowsOnlyTheMajority(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, withSkewedClock)
	waitForFeatureVersion(t, nodes, features.Latest)
	at := leaderOf(t, nodes, 1)
	leader := nodes[at]
	leader.skewClock(hourMillis)
	leader.waitForSurveys(t, 3)
	leader.waitForClocks(t, 0, 0)
	nodes[(at+1)%3].skewClock(hourMillis)
	leader.waitForClocks(t, 0, 1)
}

func TestRestartTakesTimeFromTheWallClock(t *testing.T) {
	t.Parallel()
	n := startCluster(t, 1, withSkewedClock)[0]
	for _, step := range []struct{ clock, log int }{{2, 2}, {0, 2}, {1, 3}} {
		if err := n.Group(1).Snapshot(); err != nil {
			t.Fatal(err)
		}
		n.stop()
		n.skewClock(int64(step.clock) * hourMillis)
		n = start(t, n.cfg)
		n.waitForClocks(t, step.log, step.clock)
	}
}

// leaseToy always has leases, and records how its clocks were adjusted.
type leaseToy struct {
	*toy
	outage, wallOffset int64
}

func (*leaseToy) SetFeatureVersion(int) {}
func (*leaseToy) HasLeases() bool       { return true }
func (m *leaseToy) AdjustClocks(outage, wallOffset int64) {
	m.outage, m.wallOffset = m.outage+outage, wallOffset
}

func TestGapsInTheLogAreOutages(t *testing.T) {
	m := &leaseToy{toy: newToy()}
	m.until = []int64{30_000, 30_000, 30_000} // more than one entry removes
	f := fsm.NewOffline(1, m)
	for i, step := range []struct {
		why                string
		entry              entry.Entry
		outage, wallOffset int64
	}{
		{"version 1 has no outages", entry.Entry{Kind: entry.Start, Now: 5000}, 0, 0},
		{"nor before the raise", entry.Entry{Kind: entry.Feature, Now: 10_000, Value: features.V2}, 0, 0},
		{"a regular tick", entry.Entry{Kind: entry.Tick, Now: 10_250}, 0, 0},
		{"an election", entry.Entry{Kind: entry.Start, Now: 17_250}, 7000, 0},
		{"a late stamp", entry.Entry{Kind: entry.Start, Now: 17_000}, 0, 0},
		{"a stalled leader", entry.Entry{Kind: entry.Batch, Now: 30_000}, 12_250, 0},
		{"no step back while keys await deletion", entry.Entry{Kind: entry.Wall, Now: 30_001, Value: -900}, 0, 0},
		{"a step back", entry.Entry{Kind: entry.Wall, Now: 30_002, Value: -900}, 0, -900},
	} {
		m.outage = 0
		f.Apply([]*raft.Log{{Index: uint64(i + 1), Data: step.entry.Encode()}})
		if m.outage != step.outage || m.wallOffset != step.wallOffset {
			t.Errorf("%s: outage %d, wall offset %d; want %d, %d", step.why, m.outage, m.wallOffset, step.outage, step.wallOffset)
		}
	}
}

func TestIdleLeaderTicksWhileThereAreLeases(t *testing.T) {
	t.Parallel()
	n := startWith(t, testConfig(t, t.TempDir(), freeAddr(t)), func(m *toy) Machine { return &leaseToy{toy: m} })
	propose(t, n, fmt.Sprint("until ", time.Now().UnixMilli()+hourMillis))
	applied := n.Group(1).Status().Applied
	testwait.Until(t, "the leader ticks", func() bool { return n.Group(1).Status().Applied >= applied+3 })
}

// A tick for each waiting read would fill the gap by which a stall is recognized.
func TestReadsDuringAStallShareOneTick(t *testing.T) {
	t.Parallel()
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	var logs [2]brokenLog
	cfg.breakLog = func(group uint32, s storage.Backend) storage.Backend {
		logs[group].Backend = s
		return &logs[group]
	}
	n := start(t, cfg)
	propose(t, n, "k v")
	g, gate := n.Group(1), make(chan struct{})
	before := g.replica.Raft.LastIndex()
	logs[1].hang.Store(&gate)
	n.toys[1].Apply(0, 0, [][]byte{[]byte("until 1")}) // overdue
	testwait.Until(t, "the log is behind the clock", func() bool { return g.replica.Clock.Now() > g.replica.LogTime() })

	const reads = 50
	var answered sync.WaitGroup
	for range reads {
		answered.Go(func() { read(t, n, "k") })
	}
	testwait.Until(t, "a tick is stuck", func() bool { return logs[1].waits.Load() > 0 })
	close(gate)
	answered.Wait()
	if ticks := g.replica.Raft.LastIndex() - before; ticks != 1 {
		t.Errorf("%d reads caused %d ticks", reads, ticks)
	}
}

func TestSurveysCompleteAndKeepAFastForward(t *testing.T) {
	simulate(t, 3, nil, func(s *sim) {
		_, followers := s.roles()
		g := followers[0].group(1)
		// Only the first half of FastForward, as if its node had failed.
		if err := followers[0].node.Load().registry.Skip(s.t.Context(), hourMillis); err != nil {
			s.t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		if log, wall := hoursAhead(g.Now()), hoursAhead(g.WallTime().UnixMilli()); log != 1 || wall != 1 {
			s.t.Errorf("log time is %d h ahead and wall time %d h, want 1", log, wall)
		}
	})
}

func TestSnapshotKeepsSkippedTime(t *testing.T) {
	short.Keep(t)
	from, to, store := fsm.NewOffline(1, newToy()), fsm.NewOffline(1, newToy()), raft.NewInmemSnapshotStore()
	skip := entry.Entry{Kind: entry.Skip, Now: 1, Value: hourMillis}
	errApply := from.Apply([]*raft.Log{{Index: 1, Data: skip.Encode()}})
	snapshot, errSnapshot := from.Snapshot()
	sink, errSink := store.Create(1, 1, 1, raft.Configuration{}, 0, nil)
	errPersist := snapshot.Persist(sink)
	_, saved, errOpen := store.Open(sink.ID())
	if err := errors.Join(errApply, errSnapshot, errSink, errPersist, errOpen, to.Restore(saved)); err != nil || to.Skipped() != hourMillis {
		t.Errorf("restored %d ms, %v", to.Skipped(), err)
	}
}
