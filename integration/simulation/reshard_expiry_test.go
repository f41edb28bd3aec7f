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
						defer beforeMoveStep(t, c, step, func() {
							time.Sleep(5 * time.Second) // as when the move waits for a transaction
						})()
						reshardTo(t, c, groups)
						expect(t, c.Nodes[0], "LOCK "+key+" waiter 1000 WAIT 0", ":...")
					})
					expect(t, c.Nodes[0], "UNLOCK "+key+" waiter", ":1")
					requireNoTicks(t, c)
				}
			})
		})
	}
}

// A group has one lease clock, which it sets back for the locks that arrive. So the pause extends its own locks too,
// also one that is taken at the end of the pause.
func TestPauseOfAMoveExtendsTheLocksOfTheDestination(t *testing.T) {
	const ttl, pause = time.Second, 3 * time.Second
	simulate(t, 3, "--groups 2 --replicas 1", func(t *testing.T, c *sim.Cluster) {
		key, paused, locked := keysOfGroups(2)[0], make(chan struct{}), make(chan struct{})
		defer beforeMoveStep(t, c, "activate", func() {
			time.Sleep(pause)
			close(paused)
			<-locked
		})()
		c.Nodes[0].Do(t, "CLUSTER", "RESHARD", "START", "1")
		<-paused
		requireDuration(t, ttl+pause, ttl+pause+settleTime, func() {
			expect(t, c.Nodes[0], fmt.Sprint("LOCK ", key, " holder ", ttl.Milliseconds()), ":...")
			close(locked)
			expect(t, c.Nodes[0], "LOCK "+key+" waiter 1000 WAIT 0", ":...")
		})
	})
}

// beforeMoveStep runs f ahead of the first proposal of a step of a move. stop fails if there was none.
func beforeMoveStep(t *testing.T, c *sim.Cluster, step string, f func()) (stop func()) {
	var reached atomic.Bool
	stopObserving := c.Observe(func(s sim.Step) {
		if s.Stage == testhook.Proposed && s.Is("coordd.move") && s.Is(step) && !reached.Swap(true) {
			f()
		}
	})
	return func() {
		stopObserving()
		if !reached.Load() {
			t.Errorf("the move had no step %q", step)
		}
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

func TestLateRenewalsFollowAMove(t *testing.T) {
	for _, flags := range []string{"", "--replicas 1"} {
		for _, test := range []struct {
			step  string
			pause time.Duration // in which no group serves the slots
		}{{"begin-in", 0}, {"begin-out", 0}, {"load", 0}, {"release", 0}, {"release", 4 * time.Second}} {
			t.Run(fmt.Sprintf("%s %v %s", test.step, test.pause, flags), func(t *testing.T) {
				simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
					defer beforeMoveStep(t, c, "activate", func() {
						time.Sleep(test.pause) // as when the destination is far away
					})()
					renewThroughSlowMove(t, c, test.step)
				})
			})
		}
	}
}

// renewThroughSlowMove runs a slow script ahead of a step. The holders wait for each reply, and then for a
// third of the TTL. Every second one sends EARLY.
func renewThroughSlowMove(t *testing.T, c *sim.Cluster, step string) {
	const ttl, length = 4 * time.Second, 6 * time.Second
	awaitSpreadLeaders()
	end := time.Now().Add(2 * length)
	holders := eachRawHold(t, c, ttl, 6, func(i int, conn *testConn, h rawHold) {
		renew := h.renew + []string{"", " EARLY"}[i%2]
		for time.Now().Before(end) {
			time.Sleep(ttl / 3) // the interval of renewals
			if reply := conn.ask(renew); !isConfirmation(reply) {
				t.Errorf("not kept: %s got %s", renew, reply)
				return
			}
		}
		requireDuration(t, ttl-time.Second, ttl+time.Second, func() { h.awaitEnd(conn, 2*ttl) })
	})
	slow := connect(t, c.Nodes[1])
	defer beforeMoveStep(t, c, step, func() {
		slow.send(slowScript(keysOfGroups(2)[0], length))
		time.Sleep(ttl / 2) // the renewals queue behind the script, and ahead of the step
	})()
	connect(t, c.Nodes[0]).send("CLUSTER RESHARD START 2")
	holders.Wait()
}
