package raftfsm

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testport"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/bootstrap"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/rpc"
)

// testNode is a node of a cluster that runs inside the test.
type testNode struct {
	*Node
	cfg  Config
	toys map[uint32]*toy
}

// patience bounds every wait of these tests.
const patience = 20 * time.Second

// freeAddr reserves an address for a node until the test ends.
func freeAddr(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("127.0.0.1:%d", testport.Free(t, 1))
}

func testConfig(t *testing.T, dir, addr string) Config {
	return Config{
		Dir: dir, PeerAddr: addr, PeerAdvertise: addr, ClientAddr: addr, Groups: 1, BootstrapExpect: 1,
		RaftLog: "wal", HeartbeatTimeout: 300 * time.Millisecond, ElectionTimeout: 300 * time.Millisecond,
		SnapshotEntries: 1000, SnapshotBytes: 1 << 20,
		Fatal: func(err error) { t.Error("fatal:", err) },
		Log:   slog.New(slog.NewTextHandler(t.Output(), &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
}

// start opens a node and closes it when the test ends.
func start(t *testing.T, cfg Config) *testNode {
	t.Helper()
	n, err := tryStart(t, cfg)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

// startWith opens a node whose machine of group 1 is something around its toy.
func startWith(t *testing.T, cfg Config, wrap func(*toy) Machine) *testNode {
	t.Helper()
	n, err := tryStartWith(t, cfg, wrap)
	if err != nil {
		t.Fatal(err)
	}
	return n
}

func tryStart(t *testing.T, cfg Config) (*testNode, error) {
	t.Helper()
	return tryStartWith(t, cfg, func(toy *toy) Machine { return toy })
}

func tryStartWith(t *testing.T, cfg Config, wrap func(*toy) Machine) (*testNode, error) {
	t.Helper()
	short.Skip(t)
	n := &testNode{cfg: cfg, toys: map[uint32]*toy{}}
	cfg.NewMachine = func(id uint32, _ int) Machine {
		n.toys[id] = newToy()
		if id == 1 {
			return wrap(n.toys[id])
		}
		return n.toys[id]
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	var err error
	if n.Node, err = Open(ctx, cfg); err != nil {
		return nil, err
	}
	t.Cleanup(n.stop)
	return n, nil
}

func (n *testNode) stop() {
	if n.Node != nil {
		_ = n.Close()
		n.Node = nil
	}
}

// startCluster starts nodes that found one cluster together.
func startCluster(t *testing.T, size int, change func(*Config)) []*testNode {
	t.Helper()
	short.Skip(t)
	addrs := make([]string, size)
	for i := range addrs {
		addrs[i] = freeAddr(t)
	}
	nodes := make([]*testNode, size)
	errs := make([]error, size)
	var wg sync.WaitGroup
	dir := t.TempDir()
	for i := range nodes {
		cfg := testConfig(t, filepath.Join(dir, fmt.Sprint(i)), addrs[i])
		if size > 1 {
			cfg.BootstrapExpect, cfg.Join = size, addrs
		}
		if change != nil {
			change(&cfg)
		}
		wg.Go(func() { nodes[i], errs[i] = tryStart(t, cfg) })
	}
	wg.Wait()
	for _, err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
	for _, n := range nodes {
		waitReady(t, n)
	}
	return nodes
}

func waitReady(t *testing.T, n *testNode) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if err := n.WaitReady(ctx); err != nil {
		t.Fatal(err)
	}
}

// leading is the node that leads a group now, -1 if there is none.
func leading(nodes []*testNode, group uint32) int {
	return slices.IndexFunc(nodes, func(n *testNode) bool {
		return n.Node != nil && n.Group(group).replica.ServingTerm() != 0
	})
}

// leaderOf waits for a node that leads a group: on a busy machine leaders are lost now
// and then.
func leaderOf(t *testing.T, nodes []*testNode, group uint32) (at int) {
	t.Helper()
	testwait.Until(t, "somebody leads", func() bool {
		at = leading(nodes, group)
		return at >= 0
	})
	return at
}

func propose(t *testing.T, n *testNode, cmds ...string) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	bytes := make([][]byte, len(cmds))
	for i, c := range cmds {
		bytes[i] = []byte(c)
	}
	replies, err := n.Group(1).Propose(ctx, bytes)
	if err != nil {
		t.Fatal(err)
	}
	out := make([]string, len(replies))
	for i, r := range replies {
		out[i] = string(r)
	}
	return out
}

func read(t *testing.T, n *testNode, key string) []string {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	if _, err := n.Group(1).ReadIndex(ctx); err != nil {
		t.Fatal(err)
	}
	return n.toys[1].list(key)
}

func TestEveryNodeTakesWritesAndReadsThemAtOnce(t *testing.T) {
	short.Keep(t)
	nodes := startCluster(t, 3, nil)
	for i := range 30 {
		key := fmt.Sprintf("key%d", i)
		propose(t, nodes[i%3], key+" a", key+" b")
		for _, n := range nodes {
			if got := read(t, n, key); !slices.Equal(got, []string{"a", "b"}) {
				t.Fatalf("key %s on another node: %q", key, got)
			}
		}
	}
}

// TestStaleReadsAskNobody: only Read may be content with less than all that was
// acknowledged; a node's own decisions (who may log in, what is set) use ReadIndex.
func TestStaleReadsAskNobody(t *testing.T) {
	short.Skip(t)
	nodes := startCluster(t, 3, func(c *Config) { c.Reads = ReadStale })
	leader := leaderOf(t, nodes, 1)
	follower := nodes[(leader+1)%3]
	for i := range 30 {
		propose(t, nodes[leader], "k w")
		if got := read(t, follower, "k"); len(got) != i+1 {
			t.Fatalf("ReadIndex shows %d of %d writes", len(got), i+1)
		}
	}
	nodes[leader].stop()
	nodes[(leader+2)%3].stop()
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	if _, err := follower.Group(1).Read(ctx); err != nil {
		t.Errorf("Read without a majority: %v", err)
	}
	if _, err := follower.Group(1).ReadIndex(ctx); !errors.Is(err, ErrUnavailable) {
		t.Errorf("ReadIndex without a majority: %v, want ErrUnavailable", err)
	}
}

// Before a read is answered, all that was due when it came in is done, or the machine has been told the time.
func TestAReadWaitsForAllThatIsDue(t *testing.T) {
	n := start(t, testConfig(t, t.TempDir(), freeAddr(t)))
	waitReady(t, n)
	for range 10 {
		at := n.Group(1).Now() + 20
		propose(t, n, slices.Repeat([]string{fmt.Sprint("until ", at)}, 40)...)
		for asked := int64(0); asked <= at; {
			asked = n.Group(1).Now()
			read(t, n, "until")
			next := n.toys[1].NextDeadline()
			n.toys[1].mu.Lock()
			told := n.toys[1].now >= asked
			n.toys[1].mu.Unlock()
			if next != 0 && next <= asked && !told {
				t.Fatalf("read at %d, and %d is still due", asked, next)
			}
		}
	}
}

// TestExactlyOnceInOrderAcrossLeaders: writers on all surviving nodes see no
// error and no write twice, lost or out of order while leaders die.
func TestExactlyOnceInOrderAcrossLeaders(t *testing.T) {
	short.Keep(t)
	nodes := startCluster(t, 3, nil)
	const words = 300
	stopAt := make(chan struct{})
	var wg sync.WaitGroup
	leader := leaderOf(t, nodes, 1)
	var survivors []*testNode
	for i, n := range nodes {
		if i != leader {
			survivors = append(survivors, n)
		}
	}
	var once sync.Once
	for w := range 8 {
		wg.Go(func() {
			n := survivors[w%2]
			for i := 0; i < words; i += 2 {
				ctx, cancel := context.WithTimeout(context.Background(), patience)
				cmds := [][]byte{fmt.Appendf(nil, "key%d %d", w, i), fmt.Appendf(nil, "key%d %d", w, i+1)}
				if _, err := n.Group(1).Propose(ctx, cmds); err != nil {
					t.Errorf("writer %d: %v", w, err)
				}
				cancel()
				if i == words/3 {
					once.Do(func() { close(stopAt) })
				}
			}
		})
	}
	<-stopAt
	nodes[leader].stop()
	wg.Wait()
	var want []string
	for i := range words {
		want = append(want, fmt.Sprint(i))
	}
	for w := range 8 {
		for _, n := range survivors {
			if got := read(t, n, fmt.Sprintf("key%d", w)); !slices.Equal(got, want) {
				t.Fatalf("writer %d: %d words, want %d: %v", w, len(got), words, got)
			}
		}
	}
}

func TestAnEmptyFolderCannotTakeAMembersPlace(t *testing.T) {
	nodes := startCluster(t, 3, nil)
	testwait.Until(t, "all are registered", func() bool { return len(nodes[0].Members()) == 3 })
	again := testConfig(t, t.TempDir(), nodes[2].cfg.PeerAddr)
	again.BootstrapExpect, again.Join = 0, []string{nodes[0].cfg.PeerAddr}
	nodes[2].stop()
	if _, err := tryStart(t, again); err == nil || !strings.Contains(err.Error(), "is already the address of node") {
		t.Fatalf("joining with a member's address and an empty directory: %v", err)
	}
}

func TestAUsedFolderCannotJoinAnotherCluster(t *testing.T) {
	one := start(t, testConfig(t, t.TempDir(), freeAddr(t)))
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	start(t, cfg).stop()
	cfg.BootstrapExpect, cfg.Join = 0, []string{one.cfg.PeerAddr}
	if _, err := tryStart(t, cfg); err == nil || !strings.Contains(err.Error(), "belongs to cluster") {
		t.Fatalf("a used directory joined another cluster: %v", err)
	}
}

func TestAFolderIsHeldByOneProcess(t *testing.T) {
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	start(t, cfg)
	cfg.PeerAddr = freeAddr(t)
	if _, err := tryStart(t, cfg); err == nil || !strings.Contains(err.Error(), "is in use by another coordd") {
		t.Fatalf("the directory was opened twice: %v", err)
	}
}

func TestLeadersOfSeveralGroupsSpread(t *testing.T) {
	short.Skip(t)
	t.Parallel()
	nodes := startCluster(t, 3, func(c *Config) { c.Groups = 3 })
	testwait.Until(t, "three leaders on three nodes", func() bool {
		seen := map[int]bool{}
		for id := uint32(1); id <= 3; id++ {
			seen[leading(nodes, id)] = true
		}
		return len(seen) == 3 && !seen[-1]
	})
}

func TestCheckpointHashesAgree(t *testing.T) {
	short.Keep(t)
	nodes := startCluster(t, 3, nil)
	propose(t, nodes[0], "k a", "k b")
	testwait.Until(t, "a leader makes a checkpoint", func() bool {
		return nodes[leaderOf(t, nodes, 1)].Group(1).Checkpoint() == nil
	})
	testwait.Until(t, "the same checkpoint on all nodes", func() bool {
		want := nodes[0].Group(1).Status().Checkpoint
		for _, n := range nodes {
			if c := n.Group(1).Status().Checkpoint; c.Index == 0 || c != want {
				return false
			}
		}
		return true
	})
}

// TestANodeThatDiffersFromTheMajorityStops: a state that went wrong on one node
// shows in its replies, and the others say so.
func TestANodeThatDiffersFromTheMajorityStops(t *testing.T) {
	wrong := make(chan string, 3)
	nodes := startCluster(t, 3, func(c *Config) {
		dir := c.Dir
		c.Fatal = func(error) { wrong <- dir }
	})
	leader := leaderOf(t, nodes, 1)
	victim := nodes[(leader+1)%3]
	victim.toys[1].Apply(0, 0, oneCmd("k smuggled"))
	propose(t, nodes[leader], "k w")
	select {
	case dir := <-wrong:
		if dir != victim.cfg.Dir {
			t.Fatalf("the node in %s stopped, but that in %s is wrong", dir, victim.cfg.Dir)
		}
	case <-time.After(patience):
		t.Fatal("nobody noticed")
	}
}

func TestALeaseServesReadsAndEnds(t *testing.T) {
	nodes := startCluster(t, 3, func(c *Config) { c.Reads = ReadLease })
	propose(t, nodes[0], "k w")
	leader := nodes[leaderOf(t, nodes, 1)]
	read(t, leader, "k")
	for _, n := range nodes {
		if n != leader {
			n.stop()
		}
	}
	testwait.Until(t, "the lease has ended without followers", func() bool {
		_, err := leader.Group(1).ReadIndex(shortly(t))
		return err != nil
	})
}

// TestReplayIsAnsweredFromTheRecord: what was applied once is not applied again,
// though a leader that knows nothing of it proposes it once more.
func TestReplayIsAnsweredFromTheRecord(t *testing.T) {
	short.Skip(t)
	nodes := startCluster(t, 3, func(c *Config) { c.SnapshotEntries = 20 })
	origin := nodes[(leaderOf(t, nodes, 1)+1)%3]
	for i := range 60 {
		propose(t, origin, fmt.Sprintf("k %d", i))
	}
	again := entry.Entry{Kind: entry.Batch, Sections: []entry.Section{{Origin: origin.ID(), Start: origin.Start(), First: 1, Cmds: oneCmd("k twice")}}}
	testwait.Until(t, "a leader commits it", func() bool {
		r := nodes[leaderOf(t, nodes, 1)].Group(1).replica
		return r.Await(r.Raft.Apply(again.Encode(), 0)) == nil
	})
	propose(t, nodes[0], "k last")
	if got := read(t, nodes[0], "k"); len(got) != 61 {
		t.Fatalf("%d words, want 61: a command was applied twice", len(got))
	}
}

func oneCmd(s string) [][]byte { return [][]byte{[]byte(s)} }

// setRegistry writes a raw value to the registry, or removes it if value is nil.
func setRegistry(t *testing.T, n *testNode, name string, value any) {
	t.Helper()
	cmd, _ := json.Marshal(map[string]any{"name": name, "value": value})
	if _, err := n.Group(MetaGroup).Propose(patientContext(t), [][]byte{cmd}); err != nil {
		t.Fatal(err)
	}
}

// askToJoin returns a node's answer to a request to join.
func askToJoin(n *testNode, m Member, replace bool) error {
	body, _ := json.Marshal(bootstrap.JoinRequest{Member: m, FeatureVersion: features.Latest, Replace: replace})
	_, err := n.joiner.Serve(rpc.Request{Body: body})
	return err
}
