package reshard

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"coordd/commands"
	"coordd/commands/machine"
	"coordd/frontend/move"
	"coordd/frontend/shard/shardtest"
	"coordd/internal/slots"
	"coordd/internal/testing/short"
	"coordd/ring"
	"coordd/server/internal/shards"
)

const testGroups = 3

// testCluster has real engines and a registry in memory. Group 1 starts with every slot.
type testCluster struct {
	t      *testing.T
	groups *shardtest.Cluster
	node   *shardtest.Node

	mu       sync.Mutex // guards the fields below
	registry map[string]string
	counters [30]int // acknowledged increments, by key
}

func newTestCluster(t *testing.T) *testCluster {
	table := machine.Standalone(1).Table()
	c := &testCluster{t: t, groups: shardtest.New(table, testGroups, nil), registry: map[string]string{}}
	c.node = c.groups.Node(nil, 0, 1, 2)
	c.increment()
	return c
}

func (c *testCluster) InitialGroups() int                      { return 1 }
func (c *testCluster) Sync(context.Context) error              { return nil }
func (c *testCluster) Log(group int) move.Log                  { return c.node.Group(group - 1) }
func (c *testCluster) SetMap(string) error                     { return nil }
func (c *testCluster) Leads(int) bool                          { return true }
func (c *testCluster) Overfills(int, int) bool                 { return false }
func (c *testCluster) Prepare(context.Context, int, int) error { return nil }

func (c *testCluster) Meta(name string) (string, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.registry[name], c.registry[name] != ""
}

func (c *testCluster) SwapMeta(_ context.Context, name, old, value string) (bool, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.registry[name] != old {
		return false, nil
	}
	c.registry[name] = value
	return true, nil
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// increment writes every key whose owner in the slot map serves it, and returns how many it could not.
func (c *testCluster) increment() (refused int) {
	current := must(localRing(c))
	c.mu.Lock()
	defer c.mu.Unlock()
	for i := range c.counters {
		key := fmt.Sprint("counter:", i)
		reply := c.groups.Do(current.Owner(ring.SlotOf(key))-1, "INCR", key)
		if commands.IsWrongGroup(reply) {
			refused++
		} else if c.counters[i]++; int(reply.Int) != c.counters[i] {
			c.t.Errorf("INCR %s = %v, want %d", key, reply, c.counters[i])
		}
	}
	return refused
}

// drive runs a driver for two seconds of fake time and returns the plan.
func (c *testCluster) drive(via Cluster) Plan {
	ctx, cancel := context.WithTimeout(c.t.Context(), 2*time.Second)
	defer cancel()
	Driver{Cluster: via, Log: slog.New(slog.DiscardHandler)}.Run(ctx)
	return must(localPlan(c))
}

func (c *testCluster) reshard(groups int) {
	c.t.Helper()
	must(Start(c.t.Context(), c, groups))
	c.checkEnded(c.drive(c))
}

// checkEnded checks that each key is served, by one group.
func (c *testCluster) checkEnded(p Plan) {
	c.t.Helper()
	if p.Running() || !p.Cancelled && !slices.Equal(must(localRing(c)).Ranges(), ring.New(p.Groups).Ranges()) {
		c.t.Fatalf("unfinished plan %+v", p)
	}
	keys := 0
	for group := range testGroups {
		keys += must(move.CountKeys(c.t.Context(), c.Log(group+1), slots.All()))
	}
	if refused := c.increment(); refused > 0 || keys != len(c.counters) {
		c.t.Fatalf("%d of %d keys exist, and %d are refused", keys, len(c.counters), refused)
	}
}

func (c *testCluster) restoreSnapshots() {
	for group := range testGroups {
		var snapshot bytes.Buffer
		must(c.groups.Engine(group).Freeze().WriteTo(&snapshot))
		if err := c.groups.Engine(group).Restore(&snapshot); err != nil {
			c.t.Fatal(err)
		}
	}
}

// stalling is a node that stops before one of its writes, until resume is closed.
type stalling struct {
	*testCluster
	writesLeft atomic.Int32
	resume     chan struct{}
}

func (s *stalling) beforeWrite() {
	s.increment()
	if s.writesLeft.Add(-1) < 0 {
		<-s.resume
	}
}

func (s *stalling) SwapMeta(ctx context.Context, name, old, value string) (bool, error) {
	s.beforeWrite()
	return s.testCluster.SwapMeta(ctx, name, old, value)
}

func (s *stalling) Log(group int) move.Log { return stallingLog{s.testCluster.Log(group), s} }

type stallingLog struct {
	move.Log
	node *stalling
}

func (l stallingLog) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	l.node.beforeWrite()
	return l.Log.Propose(ctx, cmds)
}

// The leader stops before each write in turn, and another takes over from snapshots. The
// first wakes up after the slots have moved back, and must do no harm.
func TestTakeoverAtEveryStep(t *testing.T) {
	short.Skip(t)
	for _, cancelled := range []bool{false, true} {
		for step, stalled := int32(0), true; stalled; step++ {
			synctest.Test(t, func(t *testing.T) {
				c := newTestCluster(t)
				first := &stalling{testCluster: c, resume: make(chan struct{})}
				first.writesLeft.Store(step)
				must(Start(t.Context(), c, testGroups))
				go c.drive(first)
				time.Sleep(time.Second)
				stalled = first.writesLeft.Load() < 0
				t.Logf("step %d, cancelled %v", step, cancelled)
				c.restoreSnapshots()
				if cancelled {
					must(Cancel(t.Context(), c))
				}
				c.checkEnded(c.drive(c))
				c.reshard(1)
				close(first.resume)
				synctest.Wait()
				c.checkEnded(must(localPlan(c)))
				c.reshard(2)
			})
		}
	}
}

func TestFailureIsReportedAndRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t)
		c.groups.Fail(1, errors.New("no leader"))
		first := must(Start(t.Context(), c, 2))
		if p := c.drive(c); p.Error != "group 2: no leader" || c.increment() > 0 {
			t.Fatalf("plan %+v", p)
		}
		if again := must(Start(t.Context(), c, 2)); again.ID != first.ID {
			t.Error("repeating the request started another reshard")
		}
		if _, err := Start(t.Context(), c, 3); err == nil || !strings.Contains(err.Error(), "to 2 groups is running") {
			t.Errorf("another target: %v", err)
		}
		if p := must(Cancel(t.Context(), c)); p.Running() || !p.Cancelled || p.MovedSlots != 0 {
			t.Errorf("cancelled plan %+v", p)
		}
		c.groups.Fail(1, nil)
		c.reshard(2)
	})
}

func TestLargeMoveIsSplit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newTestCluster(t)
		mset := []string{"MSET"}
		for i, target := 0, ring.New(2); len(mset) <= 2*maxMoveKeys; i++ {
			if key := strconv.Itoa(i); target.Owner(ring.SlotOf(key)) == 2 {
				mset = append(mset, key, "")
			}
		}
		c.groups.Do(0, mset...)
		want := must(Preview(t.Context(), c, 2)).Moves[0].Keys
		must(Start(t.Context(), c, 2))
		if p := c.drive(c); p.MoveID != 2 || p.MovedSlots != ring.Slots/2 {
			t.Errorf("plan %+v, want two moves", p)
		}
		if got := must(move.CountKeys(t.Context(), c.Log(2), slots.All())); got != want {
			t.Errorf("%d keys moved, and the preview said %d", got, want)
		}
	})
}

// withoutRegistry is a node for which group 0 goes down while the slots are copied.
type withoutRegistry struct {
	*testCluster
	slotMap string
}

func (c *withoutRegistry) SwapMeta(ctx context.Context, name, old, value string) (bool, error) {
	if name == shards.MapName {
		<-ctx.Done()
		return false, ctx.Err()
	}
	return c.testCluster.SwapMeta(ctx, name, old, value)
}

func (c *withoutRegistry) SetMap(value string) error {
	c.slotMap = value
	return nil
}

func TestMovedSlotsAreRoutedWithoutTheRegistry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := &withoutRegistry{testCluster: newTestCluster(t)}
		must(Start(t.Context(), c, 2))
		c.drive(c)
		if epoch, r, err := shards.DecodeMap(c.slotMap, 1); epoch != 1 || !slices.Equal(r.Ranges(), ring.New(2).Ranges()) {
			t.Errorf("the node routes by epoch %d with %d groups (%v)", epoch, r.Groups(), err)
		}
	})
}
