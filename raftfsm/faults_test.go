package raftfsm

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
)

// brokenLog is a log on a disk that can be made to hang or to fail.
type brokenLog struct {
	storage.Backend
	hang   atomic.Pointer[chan struct{}] // writes wait until it is closed
	fail   atomic.Pointer[error]         // writes end with it
	waits  atomic.Int32                  // writes that hang
	writes atomic.Int64
}

func (b *brokenLog) StoreLog(l *raft.Log) error { return b.StoreLogs([]*raft.Log{l}) }

func (b *brokenLog) StoreLogs(logs []*raft.Log) error {
	b.writes.Add(1)
	if gate := b.hang.Load(); gate != nil {
		b.waits.Add(1)
		<-*gate
		b.waits.Add(-1)
	}
	if err := b.fail.Load(); err != nil {
		return *err
	}
	return b.Backend.StoreLogs(logs)
}

func (b *brokenLog) IsMonotonic() bool {
	m, ok := b.Backend.(raft.MonotonicLogStore)
	return ok && m.IsMonotonic()
}

// startBreakable starts three nodes whose logs of group 1 can be broken.
func startBreakable(t *testing.T, change func(*Config)) ([]*testNode, func(*testNode) *brokenLog) {
	logs := map[string]*brokenLog{}
	for i := range 3 {
		logs[fmt.Sprint(i)] = &brokenLog{}
	}
	nodes := startCluster(t, 3, func(c *Config) {
		c.breakLog = breakGroupOne(logs[filepath.Base(c.Dir)])
		if change != nil {
			change(c)
		}
	})
	return nodes, func(n *testNode) *brokenLog { return logs[filepath.Base(n.cfg.Dir)] }
}

// TestALeaderWhoseDiskHangsIsDeposed: raft goes on with heartbeats while it
// waits for the disk; the others must get another leader all the same, and
// clients of the hanging node too.
func TestALeaderWhoseDiskHangsIsDeposed(t *testing.T) {
	short.Skip(t)
	nodes, logOf := startBreakable(t, nil)
	propose(t, nodes[0], "k before")
	sick := nodes[leaderOf(t, nodes, 1)]
	others := slices.DeleteFunc(slices.Clone(nodes), func(n *testNode) bool { return n == sick })
	gate := make(chan struct{})
	logOf(sick).hang.Store(&gate)
	open := func() { logOf(sick).hang.Store(nil); close(gate) }
	t.Cleanup(func() {
		if logOf(sick).hang.Load() != nil {
			open()
		}
	})
	propose(t, others[0], "k during") // returns only when another node leads
	if logOf(sick).waits.Load() == 0 {
		t.Error("the disk did not hang")
	}
	propose(t, sick, "k there")
	if leads := leaderOf(t, nodes, 1); nodes[leads] == sick {
		t.Errorf("the leader is node %d", leads)
	}
	open()
	want := []string{"before", "during", "there"}
	for _, n := range nodes {
		if got := read(t, n, "k"); !slices.Equal(got, want) {
			t.Errorf("%v, wanted %v", got, want)
		}
	}
	requireEqualHashes(t, nodes)
}

func requireEqualHashes(t *testing.T, nodes []*testNode) {
	t.Helper()
	testwait.Until(t, "equal hashes", func() bool {
		first := nodes[0].Group(1).Status()
		return !slices.ContainsFunc(nodes, func(n *testNode) bool {
			s := n.Group(1).Status()
			return s.ChainIndex != first.ChainIndex || s.ChainHash != first.ChainHash
		})
	})
}

// TestAnFsyncThatFailsStopsTheNode: nothing that was not written is
// acknowledged, the node is told to stop at the first failure, and another leads.
func TestAnFsyncThatFailsStopsTheNode(t *testing.T) {
	short.Keep(t)
	told := make(chan error, 3)
	nodes, logOf := startBreakable(t, func(c *Config) { c.Fatal = func(err error) { told <- err } })
	propose(t, nodes[0], "k before")
	sick := nodes[leaderOf(t, nodes, 1)]
	other := nodes[(slices.Index(nodes, sick)+1)%3]
	var eio error = unix.EIO
	logOf(sick).fail.Store(&eio)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	done := make(chan error, 1)
	go func() {
		_, err := sick.Group(1).Propose(ctx, [][]byte{[]byte("k during")})
		done <- err
	}()
	select {
	case err := <-told:
		if !errors.Is(err, unix.EIO) || !strings.Contains(err.Error(), "could not be written") || !strings.Contains(err.Error(), sick.cfg.Dir) {
			t.Errorf("the node stops with %v", err)
		}
	case <-time.After(patience):
		t.Fatal("the node goes on after a failed fsync")
	}
	sick.stop() // as Fatal does at once
	cancel()
	<-done // its client may have got an answer from the next leader, or none
	propose(t, other, "k after")
	got := read(t, other, "k")
	if got[0] != "before" || got[len(got)-1] != "after" || len(got) > 3 {
		t.Errorf("the words are %v", got)
	}
}

// slowToy takes its time to restore a snapshot, as a large state does.
type slowToy struct {
	*toy
	restore time.Duration
	slow    atomic.Int32 // how often it was restored slowly
}

func (s *slowToy) Restore(r io.Reader) error {
	s.slow.Add(1)
	<-time.After(s.restore)
	return s.toy.Restore(r)
}

// TestAFollowerCatchesUpUnderLoad: while a follower is given a snapshot, the
// others write more than the log keeps behind one. It must not be given another
// snapshot then, and another, without end.
func TestAFollowerCatchesUpUnderLoad(t *testing.T) {
	short.Skip(t)
	var slow atomic.Pointer[slowToy]
	nodes := startCluster(t, 3, func(c *Config) {
		// A log of bolt's lets go of what it is told to at once; raft-wal only of whole files.
		c.RaftLog, c.SnapshotEntries, c.HeartbeatTimeout, c.ElectionTimeout = "bolt", 50, time.Second, time.Second
	})
	leader := leaderOf(t, nodes, 1)
	away := (leader + 1) % 3
	cfg := nodes[away].cfg
	behind := nodes[away].Group(1).Status().Applied
	nodes[away].stop()
	alive := nodes[leader]
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	defer func() { cancel(); wg.Wait() }()
	for w := range 4 { // no more, while a snapshot is restored, than a hold may keep
		wg.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				_, _ = alive.Group(1).Propose(ctx, [][]byte{fmt.Appendf(nil, "w%d %d", w, i)})
				<-time.After(10 * time.Millisecond)
			}
		})
	}
	testwait.Until(t, "the log was cut", func() bool {
		return alive.Group(1).Status().FirstLog > behind+200 && nodes[(leader+2)%3].Group(1).Status().FirstLog > behind+200
	})
	back := startWith(t, cfg, func(toy *toy) Machine {
		s := &slowToy{toy: toy, restore: 700 * time.Millisecond}
		slow.Store(s)
		return s
	})
	testwait.Until(t, "the follower was given a snapshot", func() bool { return back.Group(1).Status().Applied > behind })
	then := alive.Group(1).Status().Commit
	testwait.Until(t, "the follower keeps up", func() bool { return back.Group(1).Status().Applied > then+300 })
	if n := slow.Load().slow.Load(); n < 1 || n > 2 {
		t.Errorf("it was given %d snapshots", n)
	}
}
