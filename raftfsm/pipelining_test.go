package raftfsm

import (
	"slices"
	"sync"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
)

func TestEntriesInFlightApplyOnceAfterAFailover(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes, diskOf := startBreakable(t, func(c *Config) { c.HeartbeatTimeout = time.Second })
	at := leaderOf(t, nodes, 1)
	g, client := nodes[at].Group(1), nodes[(at+1)%3]
	propose(t, client, "other v")
	g.replica.Stats.Latency[OpFsync].Add(-time.Second) // any network is slower
	propose(t, client, "other v")

	gate := make(chan struct{})
	resume := sync.OnceFunc(func() { close(gate) })
	defer resume()
	diskOf(client).hang.Store(&gate)
	diskOf(nodes[(at+2)%3]).hang.Store(&gate)
	want := []string{"a", "b", "c"}
	var writes sync.WaitGroup
	for _, v := range want {
		before := g.replica.Raft.LastIndex()
		writes.Go(func() { propose(t, client, "k "+v) })
		testwait.Until(t, "another entry is in flight", func() bool { return g.replica.Raft.LastIndex() > before })
	}
	nodes[at].Abort()
	resume()
	writes.Wait()
	if got := read(t, client, "k"); !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
