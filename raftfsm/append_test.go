package raftfsm

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

// hangWrite makes the leader's disk hang on a proposal. resume ends that and waits for the reply.
func hangWrite(t *testing.T, leader *testNode, disk *brokenLog) (resume func()) {
	gate, done := make(chan struct{}), make(chan error, 1)
	disk.hang.Store(&gate)
	go func() {
		_, err := leader.Group(1).Propose(t.Context(), [][]byte{[]byte("k v")})
		done <- err
	}()
	testwait.Until(t, "the write hangs", func() bool { return disk.waits.Load() > 0 })
	return func() {
		disk.hang.Store(nil)
		close(gate)
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

func TestLeaderReplicatesWhileItSyncsButCommitsAfterwards(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes, diskOf := startBreakable(t, func(c *Config) { c.HeartbeatTimeout = time.Second })
	leader := nodes[leaderOf(t, nodes, 1)]
	propose(t, leader, "other v")
	g := leader.Group(1)
	term, durable := g.replica.Raft.CurrentTerm(), g.replica.Raft.LastIndex()
	resume := hangWrite(t, leader, diskOf(leader))
	for _, n := range nodes {
		testwait.Until(t, "every node has the entry", func() bool { return n.Group(1).replica.Raft.LastIndex() > durable })
	}
	if _, err := g.ReadIndex(t.Context()); err != nil { // the replies have had a round trip's time
		t.Error(err)
	}
	if commit := g.replica.Raft.CommitIndex(); commit > g.replica.Log.Watermark() && g.replica.Raft.CurrentTerm() == term {
		t.Errorf("entry %d is committed, but the leader has synced only %d", commit, g.replica.Log.Watermark())
	}
	resume()
	requireValues(t, leader, []string{"v"})
}

func TestSoleVoterSyncsBeforeItAppends(t *testing.T) {
	cfg, disk := testConfig(t, t.TempDir(), freeAddr(t)), &brokenLog{}
	cfg.breakLog = breakGroupOne(disk)
	n := start(t, cfg)
	propose(t, n, "other v")
	g := n.Group(1)
	resume := hangWrite(t, n, disk)
	if last := g.replica.Raft.LastIndex(); last > g.replica.Log.Watermark() {
		t.Errorf("raft counts entry %d, but only %d is synced", last, g.replica.Log.Watermark())
	}
	resume()
}

func breakGroupOne(disk *brokenLog) func(uint32, storage.Backend) storage.Backend {
	return func(group uint32, s storage.Backend) storage.Backend {
		if group != 1 {
			return s
		}
		disk.Backend = s
		return disk
	}
}

func TestFormerLeaderAcknowledgesOnlyDurableEntries(t *testing.T) {
	short.Keep(t)
	cfg, disk := testConfig(t, t.TempDir(), freeAddr(t)), &brokenLog{}
	cfg.breakLog = breakGroupOne(disk)
	g := startScripted(t, cfg).node.Group(1)
	gate := make(chan struct{})
	disk.hang.Store(&gate)
	g.replica.Log.StoreLogsAsync(bootstrapLog().withWrites(2, 1)[1:]) // left over from its own term
	synced := make(chan uint64)
	go func() {
		_ = g.replica.Transport.AppendEntries("f", transport.SelfAddress, &raft.AppendEntriesRequest{
			RPCHeader: scriptedHeader("a"), Term: 3, PrevLogEntry: 2, PrevLogTerm: 2,
		}, new(raft.AppendEntriesResponse))
		synced <- g.replica.Log.Watermark()
	}()
	time.AfterFunc(50*time.Millisecond, func() { close(gate) }) // a correct node passes with any delay
	if got := <-synced; got != 2 {
		t.Errorf("entry 2 was acknowledged while only %d was synced", got)
	}
}

func TestLargeEntriesAreReplicatedBetweenSmallOnes(t *testing.T) {
	t.Parallel()
	nodes := startCluster(t, 3, nil)
	want := []string{"a", string(slices.Repeat([]byte("b"), 512<<10)), "c"}
	for _, v := range want {
		propose(t, nodes[0], "k "+v)
	}
	for _, n := range nodes {
		if got := read(t, n, "k"); !slices.Equal(got, want) {
			t.Errorf("got %.3q, want %.3q", got, want)
		}
	}
}
