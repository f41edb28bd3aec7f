package raftfsm

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/transport"
)

// replyCounter counts replies by kind and drops the nth of one kind.
type replyCounter struct {
	kind string
	nth  int

	mu   sync.Mutex // guards seen
	seen map[string]int
}

func (c *replyCounter) pass(kind string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.seen[kind]++
	return kind != c.kind || c.seen[kind] != c.nth
}

// runLifecycleDropping runs the lifecycle without one reply and counts the replies by kind.
func runLifecycleDropping(t *testing.T, kind string, nth int) map[string]int {
	c := &replyCounter{kind: kind, nth: nth, seen: map[string]int{}}
	runLifecycle(t, c.pass)
	c.mu.Lock()
	defer c.mu.Unlock()
	return maps.Clone(c.seen)
}

// compactedLeader starts a single node from which a new member needs a snapshot and then
// two AppendEntries. It returns that member's configuration and the values of key k.
func compactedLeader(t *testing.T, store string, filter replyFilter) (leader *testNode, joiner Config, values []string) {
	config := func() Config {
		cfg := testConfig(t, t.TempDir(), freeAddr(t))
		cfg.RaftLog = store
		behindProxy(t, &cfg, filter)
		return cfg
	}
	leader, joiner = start(t, config()), config()
	joiner.BootstrapExpect, joiner.Join = 0, []string{leader.cfg.PeerAdvertise}
	write := func(n int) {
		for range n {
			values = append(values, fmt.Sprint(len(values)))
			propose(t, leader, "k "+values[len(values)-1])
		}
	}
	write(2)
	// This must be the only snapshot: a later one would rescue a follower that is stuck.
	r := leader.Group(1).replica.Raft
	conf := r.ReloadableConfig()
	conf.TrailingLogs = 1
	if err := errors.Join(r.ReloadConfig(conf), r.Snapshot().Error()); err != nil {
		t.Fatal(err)
	}
	write(transport.MaxAppendEntries + 1)
	return leader, joiner, values
}

func requireValues(t *testing.T, n *testNode, want []string) {
	t.Helper()
	if got := read(t, n, "k"); !slices.Equal(got, want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

// runLifecycle takes a cluster through a join by snapshot, forwarded writes, follower
// reads, an election, a leadership transfer and a removal. With two voters every step
// needs both nodes, so a stuck one cannot go unnoticed.
func runLifecycle(t *testing.T, filter replyFilter) {
	first, cfg, values := compactedLeader(t, "bolt", filter)
	second := start(t, cfg)
	write := func(value string) {
		t.Helper()
		propose(t, second, "k "+value)
		values = append(values, value)
		requireValues(t, second, values)
	}
	testwait.Until(t, "the new node catches up and votes", func() bool {
		return len(second.Group(MetaGroup).replica.Voters()) == 2 && len(second.Group(1).replica.Voters()) == 2
	})
	write("joined")

	second.stop()
	testwait.Until(t, "the leader steps down", func() bool { return !first.Group(1).Leads() })
	second = start(t, cfg)
	write("elected")
	requireValues(t, first, values)

	if second.Group(1).Leads() { // remove the leader
		first, second = second, first
	}
	if err := removeNode(t, second, first.ID()); err != nil {
		t.Fatal(err)
	}
	requireLeft(t, first.Node)
	first.stop()
	write("alone")
}

// TestEachLostReply records the replies of one run, then repeats the run without each in turn.
func TestEachLostReply(t *testing.T) {
	short.Skip(t)
	seen := runLifecycleDropping(t, "", 0)
	for _, kind := range []string{"AppendEntries", "InstallSnapshot", "RequestPreVote", "RequestVote", "Forward"} {
		if seen["group1-"+kind] == 0 {
			t.Fatalf("the run has no %s: %v", kind, seen)
		}
	}
	// The runs mostly wait for timers, so more can overlap than t.Parallel would allow.
	slots := make(chan struct{}, 8)
	var runs sync.WaitGroup
	for _, kind := range slices.Sorted(maps.Keys(seen)) {
		count := min(seen[kind], 12) // extra elections on a slow machine must not multiply the runs
		if strings.HasPrefix(kind, "verb") || strings.HasSuffix(kind, "Heartbeat") {
			count = min(count, 2) // polls repeat for as long as the run lasts
		}
		for nth := 1; nth <= count; nth++ {
			slots <- struct{}{}
			runs.Go(func() {
				defer func() { <-slots }()
				t.Run(fmt.Sprint(kind, "-", nth), func(t *testing.T) {
					if runLifecycleDropping(t, kind, nth)[kind] < nth {
						t.Skip("this run needed fewer such replies")
					}
				})
			})
		}
	}
	runs.Wait()
}

func TestLostReplyAfterSnapshotAndRestart(t *testing.T) {
	t.Parallel()
	for _, store := range []string{"wal", "bolt"} {
		t.Run(store, func(t *testing.T) {
			var restarted atomic.Bool
			_, cfg, values := compactedLeader(t, store, func(kind string) bool {
				return kind != "group1-AppendEntries" || restarted.Load()
			})
			follower := start(t, cfg)
			testwait.Until(t, "entries follow the snapshot", func() bool {
				s := follower.Group(1).Status()
				return s.Snapshot > 0 && s.LastLog > s.Snapshot
			})
			follower.stop()
			restarted.Store(true)
			requireValues(t, start(t, cfg), values)
		})
	}
}

func TestTwoVotersOnASlowLink(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	runLifecycle(t, func(string) bool {
		time.Sleep(20 * time.Millisecond) // twice the time after which a read asks other voters
		return true
	})
}
