package simulation

import (
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testhook"
)

// The source serves until the release, so no wait before it may extend a lock. The destination is idle.
func TestSlowMoveExtendsNoLock(t *testing.T) {
	const ttl = 20 * time.Second
	key := keysOfGroups(2)[1]
	for _, step := range []string{"begin-in", "begin-out", "load", "release"} {
		t.Run(step, func(t *testing.T) {
			simulate(t, 3, "--replicas 1", func(t *testing.T, c *sim.Cluster) {
				for _, groups := range []int{2, 1} {
					requireDuration(t, ttl-time.Millisecond, ttl+settleTime, func() { // log time counts whole milliseconds
						expect(t, c.Nodes[0], fmt.Sprint("LOCK ", key, " holder ", ttl.Milliseconds()), ":...")
						reshardWithDelay(t, c, groups, step)
						expect(t, c.Nodes[0], "LOCK "+key+" waiter 1000 WAIT 0", ":...")
					})
					expect(t, c.Nodes[0], "UNLOCK "+key+" waiter", ":1")
					requireNoTicks(t, c)
				}
			})
		})
	}
}

// reshardWithDelay holds up the first proposal of a step of the move.
func reshardWithDelay(t *testing.T, c *sim.Cluster, groups int, step string) {
	t.Helper()
	var delayed atomic.Bool
	defer c.Observe(func(s sim.Step) {
		if s.Stage == testhook.Proposed && s.Is("coordd.move") && s.Is(step) && !delayed.Swap(true) {
			time.Sleep(5 * time.Second) // as when the move waits for a transaction
		}
	})()
	reshardTo(t, c, groups)
	if !delayed.Load() {
		t.Fatalf("the move had no step %q", step)
	}
}

// requireNoTicks fails if the log of a data group still grows.
func requireNoTicks(t *testing.T, c *sim.Cluster) {
	t.Helper()
	applied := func() (sum uint64) {
		for _, n := range c.Nodes {
			for group := 1; group <= 2; group++ {
				if r, err := n.Raft(group); err == nil { // or the node has no replica
					sum += r.Applied
				}
			}
		}
		return sum
	}
	time.Sleep(5 * time.Second) // the move and the waiter are cleaned up
	before := applied()
	time.Sleep(5 * time.Second) // 20 lease ticks
	if after := applied(); before == 0 || after != before {
		t.Errorf("the idle groups went from %d to %d entries", before, after)
	}
}
