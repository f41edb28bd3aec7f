package expiry

import (
	"fmt"
	"testing"
	"time"

	"coordd/integration/cluster"
)

// checkWallTime returns an error unless n reads absolute deadlines by real time plus offset.
func checkWallTime(t *testing.T, n *cluster.Node, offset time.Duration) error {
	t.Helper()
	began := time.Now()
	n.Do(t, "SET", "absolute", "v", "PXAT", fmt.Sprint(began.Add(offset+longTTL).UnixMilli()))
	if left := remaining(t, n, "absolute"); (left - longTTL).Abs() > time.Since(began)+time.Minute {
		return fmt.Errorf("a deadline %v from now has a TTL of %v", longTTL, left)
	}
	return nil
}

func waitWallTime(t *testing.T, n *cluster.Node, offset time.Duration) {
	t.Helper()
	cluster.Poll(t, time.Minute, "wall time to follow the clocks", func() error { return checkWallTime(t, n, offset) })
}

// requireCorrectTime checks new TTLs, absolute deadlines, and the TTLs of an earlier batch.
func requireCorrectTime(t *testing.T, n *cluster.Node, stage string, earlier batch) {
	t.Helper()
	create(t, n, stage, shortTTL).requireExpiry(t, n)
	if err := checkWallTime(t, n, 0); err != nil {
		t.Fatalf("%s: %v", stage, err)
	}
	earlier.requireNotEarly(t, n)
	for _, key := range []string{earlier.name + ":key", earlier.name + ":lock"} {
		if left := remaining(t, n, key); left > earlier.ttl {
			t.Fatalf("%s: the TTL of %s grew from %v to %v", stage, key, earlier.ttl, left)
		}
	}
}

func (b binaries) testLeaderClockStep(t *testing.T, step time.Duration) {
	c := start(t, b.new, 3)
	c.WaitUpgraded(t)
	leader := c.Leader(t)
	long, short := create(t, leader, "long", longTTL), create(t, leader, "short", shortTTL)
	c.setClock(t, leader, step)
	short.requireExpiry(t, leader)
	requireCorrectTime(t, leader, "stepped", long)

	c.setClock(t, leader, 0)
	requireCorrectTime(t, leader, "corrected", long)

	leader.Kill(t)
	requireCorrectTime(t, c.Leader(t), "next-leader", long)

	c.KillAll(t)
	c.StartAll(t)
	requireCorrectTime(t, leader, "restarted", long)
	c.RequireEqual(t, 1)
}

// A node is elected while its clock is wrong, as it has been since it started.
func (b binaries) testNextLeaderClockStep(t *testing.T, step time.Duration) {
	c := start(t, b.new, 3)
	c.WaitUpgraded(t)
	wrong := c.Others(c.Leader(t))[0]
	long := create(t, wrong, "long", longTTL)
	c.setClock(t, wrong, step)
	wrong.Restart(t)
	c.MakeLeader(t, wrong)
	requireCorrectTime(t, wrong, "elected", long)

	c.Others(wrong)[0].Kill(t)
	requireCorrectTime(t, wrong, "two-clocks-disagree", long)

	c.KillAll(t)
	c.StartAll(t)
	waitWallTime(t, wrong, 0)
	requireCorrectTime(t, wrong, "restarted", long)
}

func (b binaries) testSingleNodeClockStep(t *testing.T, step time.Duration) {
	c := start(t, b.new, 1)
	c.WaitUpgraded(t)
	n := c.Nodes[0]
	long := create(t, n, "long", longTTL)
	for _, offset := range []time.Duration{step, 0} {
		short := create(t, n, fmt.Sprint("before-", offset), shortTTL)
		c.setClock(t, n, offset)
		short.requireExpiry(t, n)
		waitWallTime(t, n, offset)
	}
	requireCorrectTime(t, n, "corrected", long)
	n.Restart(t)
	requireCorrectTime(t, n, "restarted", long)
}

func (b binaries) testMajoritySetsWallTime(t *testing.T) {
	c := start(t, b.new, 3)
	c.WaitUpgraded(t)
	leader := c.Leader(t)
	long := create(t, leader, "long", longTTL)
	for _, offset := range []time.Duration{clockStep, 0} {
		for _, follower := range c.Others(leader) {
			c.setClock(t, follower, offset)
		}
		waitWallTime(t, leader, offset)
	}
	requireCorrectTime(t, leader, "corrected", long)
}

// One write under a fast clock leaves the release's log time an hour ahead.
func (b binaries) testFutureLogTime(t *testing.T, nodes int) {
	c := start(t, b.old, nodes)
	n := c.Nodes[0]
	for _, offset := range []time.Duration{clockStep, 0} {
		for _, each := range c.Nodes {
			c.setClock(t, each, offset)
		}
		n.Do(t, "INCR", "writes")
	}
	if checkWallTime(t, n, 0) == nil {
		t.Fatal("the release's log time is not in the future")
	}
	long, frozen := create(t, n, "long", longTTL), create(t, n, "frozen", shortTTL)
	for _, each := range c.Nodes {
		each.Stop(t)
		each.Binary = b.new
		c.StartAll(t)
	}
	c.WaitUpgraded(t)
	frozen.requireExpiry(t, n)
	waitWallTime(t, n, 0)
	requireCorrectTime(t, n, "upgraded", long)

	c.KillAll(t)
	c.StartAll(t)
	requireCorrectTime(t, n, "restarted", long)
}
