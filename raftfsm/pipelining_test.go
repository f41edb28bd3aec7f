package raftfsm

import (
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestPipeliningFollowsTheMeasuredLatency(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct{ sync, commit, want time.Duration }{
		{0, 0, 0},             // nothing measured
		{ms / 10, ms / 2, 0},  // loopback
		{10 * ms, 11 * ms, 0}, // the disk dominates
		{ms, 8 * ms, 2 * ms},  // the network dominates
	} {
		var p pipelining
		p.sync.add(c.sync)
		p.commit.add(c.commit)
		p.commit.add(50 * ms) // queueing
		if got := p.interval(); got != c.want {
			t.Errorf("sync %v, commit %v: interval %v, want %v", c.sync, c.commit, got, c.want)
		}
	}
}

func TestOldLatenciesAreForgotten(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m latency
		m.add(1)
		for _, want := range []time.Duration{1, 9} {
			time.Sleep(latencyWindow + 1)
			if m.add(9); m.lowest() != want {
				t.Errorf("got %v, want %v", m.lowest(), want)
			}
		}
	})
}

func TestOnlySustainedQueueingCountsAsExcess(t *testing.T) {
	var m latency
	m.add(time.Millisecond)
	if m.add(9 * time.Millisecond); m.excess() >= noticePause {
		t.Errorf("after one slow sample: %v", m.excess())
	}
	for range 100 {
		m.add(9 * time.Millisecond)
	}
	if got := m.excess().Round(time.Millisecond); got != 8*time.Millisecond {
		t.Errorf("after many: %v, want 8ms", got)
	}
}

func TestProposerWaitsForItsTurn(t *testing.T) {
	const commit, sync, landing = 40 * time.Millisecond, 3 * time.Millisecond, time.Second
	for _, c := range []struct {
		commit time.Duration
		flying int32
		want   time.Duration
	}{
		{commit, 0, 0},
		{commit, 1, commit/maxInFlight + sync},
		{commit, maxInFlight, landing},
		{0, 1, landing},
	} {
		synctest.Test(t, func(t *testing.T) {
			p, began := testProposer(), time.Now()
			p.pipelining, p.flush = &pipelining{}, func(<-chan struct{}) error { time.Sleep(sync); return nil }
			p.pipelining.commit.add(c.commit)
			p.flying.Store(c.flying)
			defer time.AfterFunc(landing, func() { p.flying.Add(-1); poke(p.landed) }).Stop()
			if !p.awaitTurn() || time.Since(began) != c.want {
				t.Errorf("%+v: waited %v", c, time.Since(began))
			}
		})
	}
}

func TestEntriesInFlightApplyOnceAfterAFailover(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	nodes, diskOf := startBreakable(t, func(c *Config) { c.HeartbeatTimeout = time.Second })
	at := leaderOf(t, nodes, 1)
	g, client := nodes[at].Group(1), nodes[(at+1)%3]
	propose(t, client, "other v")
	g.pipelining.sync.add(-time.Second) // any network is slower
	propose(t, client, "other v")

	gate := make(chan struct{})
	resume := sync.OnceFunc(func() { close(gate) })
	defer resume()
	diskOf(client).hang.Store(&gate)
	diskOf(nodes[(at+2)%3]).hang.Store(&gate)
	want := []string{"a", "b", "c"}
	var writes sync.WaitGroup
	for _, v := range want {
		before := g.raft.LastIndex()
		writes.Go(func() { propose(t, client, "k "+v) })
		eventually(t, "another entry is in flight", func() bool { return g.raft.LastIndex() > before })
	}
	nodes[at].Abort()
	resume()
	writes.Wait()
	if got := read(t, client, "k"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
