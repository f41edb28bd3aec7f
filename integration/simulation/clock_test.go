package simulation

import (
	"fmt"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

const wallClockStep = time.Hour

// checkWallTime returns an error unless n reads absolute deadlines by the true time plus offset.
func checkWallTime(t *testing.T, n *cluster.Node, offset time.Duration) error {
	t.Helper()
	n.Do(t, "SET", "absolute", "v", "PXAT", fmt.Sprint(time.Now().Add(offset+longTTL).UnixMilli()))
	if left := remainingTTL(t, n, "absolute"); (left - longTTL).Abs() > time.Second {
		return fmt.Errorf("a deadline %v from now has a TTL of %v", longTTL, left)
	}
	return nil
}

func waitWallTime(t *testing.T, n *cluster.Node, offset time.Duration) {
	t.Helper()
	cluster.Poll(t, time.Minute, "wall time to follow the clocks", func() error { return checkWallTime(t, n, offset) })
}

// requireCorrectTime checks new TTLs, absolute deadlines, and the TTLs of an earlier batch.
func requireCorrectTime(t *testing.T, n *cluster.Node, stage string, earlier ttlBatch) {
	t.Helper()
	createBatch(t, n, stage, shortTTL).requireExpiry(t, n)
	if err := checkWallTime(t, n, 0); err != nil {
		t.Fatalf("%s: %v", stage, err)
	}
	earlier.requireNotEarly(t, n)
	for _, key := range []string{earlier.name + ":key", earlier.name + ":lock"} {
		if left := remainingTTL(t, n, key); left > earlier.ttl {
			t.Fatalf("%s: the TTL of %s grew from %v to %v", stage, key, earlier.ttl, left)
		}
	}
}

// eachClockStep runs a test with a step forward and a step back.
func eachClockStep(t *testing.T, nodes int, test func(*testing.T, *sim.Cluster, time.Duration)) {
	for name, step := range map[string]time.Duration{"Forward": wallClockStep, "Back": -wallClockStep} {
		t.Run(name, func(t *testing.T) {
			simulate(t, nodes, "", func(t *testing.T, c *sim.Cluster) { test(t, c, step) })
		})
	}
}

func TestLeaderClockSteps(t *testing.T) {
	short.Skip(t)
	eachClockStep(t, 3, func(t *testing.T, c *sim.Cluster, step time.Duration) {
		leader := c.Leader(t)
		long, short := createBatch(t, leader, "long", longTTL), createBatch(t, leader, "short", shortTTL)
		sim.MachineOf(leader).SetClock(step)
		short.requireExpiry(t, leader)
		requireCorrectTime(t, leader, "stepped", long)
		sim.MachineOf(leader).SetClock(0)
		requireCorrectTime(t, leader, "corrected", long)
		leader.Kill(t)
		requireCorrectTime(t, c.Leader(t), "next-leader", long)
		c.KillAll(t)
		c.StartAll(t)
		requireCorrectTime(t, leader, "restarted", long)
		c.RequireEqual(t, 1)
	})
}

// A node is elected while its clock is wrong, as it has been since it started.
func TestNextLeaderClockSteps(t *testing.T) {
	short.Skip(t)
	eachClockStep(t, 3, func(t *testing.T, c *sim.Cluster, step time.Duration) {
		_, wrong, other := roles(t, c)
		long := createBatch(t, wrong, "long", longTTL)
		sim.MachineOf(wrong).SetClock(step)
		wrong.Restart(t)
		c.MakeLeader(t, wrong)
		requireCorrectTime(t, wrong, "elected", long)
		other.Kill(t)
		requireCorrectTime(t, wrong, "two-clocks-disagree", long)
		c.KillAll(t)
		c.StartAll(t)
		waitWallTime(t, wrong, 0)
		requireCorrectTime(t, wrong, "restarted", long)
	})
}

func TestSingleNodeClockSteps(t *testing.T) {
	eachClockStep(t, 1, func(t *testing.T, c *sim.Cluster, step time.Duration) {
		n := c.Nodes[0]
		long := createBatch(t, n, "long", longTTL)
		for _, offset := range []time.Duration{step, 0} {
			short := createBatch(t, n, fmt.Sprint("before-", offset), shortTTL)
			sim.MachineOf(n).SetClock(offset)
			short.requireExpiry(t, n)
			waitWallTime(t, n, offset)
		}
		requireCorrectTime(t, n, "corrected", long)
		n.Restart(t)
		requireCorrectTime(t, n, "restarted", long)
	})
}

func TestMajoritySetsWallTime(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, a, b := roles(t, c)
		long := createBatch(t, leader, "long", longTTL)
		for _, offset := range []time.Duration{wallClockStep, 0} {
			sim.MachineOf(a).SetClock(offset)
			sim.MachineOf(b).SetClock(offset)
			waitWallTime(t, leader, offset)
		}
		requireCorrectTime(t, leader, "corrected", long)
	})
}
