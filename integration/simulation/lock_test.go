package simulation

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/simnet"
	"coordd/internal/testing/testrig/cluster"
	"coordd/resp"
)

// receiveToken reads the reply to a LOCK, which must be a token above the previous one.
func (c *testConn) receiveToken(previous int64) int64 {
	c.t.Helper()
	token := c.receive(":...").Int
	if token <= previous {
		c.t.Fatalf("%s: token %d follows %d", c.sent, token, previous)
	}
	return token
}

func TestLocks(t *testing.T) {
	eachGrouping(t, func(t *testing.T, c *sim.Cluster) {
		runWaiterCases(t, c, locksKeepArrivalOrder, lockPassesOnExpiry, closedClientLeavesLockQueue, lockTimesOut,
			ownerKeepsItsPlaceOnAnotherNode, deadlockSpansNodes, lockNeverWaitsInTransactions)
	})
}

// queueForLock has "holder" take the lock k, and queues the owners o0, o1, ... on the nodes in turn.
func queueForLock(t *testing.T, nodes []*cluster.Node, owners int, ttl string) (token int64, waiters []*testConn) {
	token = expect(t, nodes[0], "LOCK k holder 600000", ":...").Int
	for i := range owners {
		waiters = append(waiters, block(t, nodes[i%len(nodes)], fmt.Sprintf("LOCK k o%d %s WAIT 0", i, ttl)))
	}
	return token, waiters
}

// passLock checks that the waiters of queueForLock get the lock in order.
func passLock(t *testing.T, nodes []*cluster.Node, token int64, waiters []*testConn) {
	owner := "holder"
	for i, w := range waiters {
		expect(t, nodes[(i+1)%len(nodes)], "UNLOCK k "+owner, ":1")
		token, owner = w.receiveToken(token), fmt.Sprint("o", i)
		expect(t, w.node, "LOCKINFO k", "...owner "+owner+" ...")
	}
}

func locksKeepArrivalOrder(t *testing.T, nodes []*cluster.Node) {
	token, waiters := queueForLock(t, nodes, 9, "60000")
	expect(t, nodes[1], "LOCKINFO k", "...waiting :9...")
	expect(t, nodes[1], "LOCK k late 1000", "nil")
	passLock(t, nodes, token, waiters)
}

func lockPassesOnExpiry(t *testing.T, nodes []*cluster.Node) {
	token, waiters := queueForLock(t, nodes, 3, "200")
	expect(t, nodes[0], "LOCK k holder 200", ":...")
	for _, w := range waiters {
		requireDuration(t, 190*time.Millisecond, 200*time.Millisecond+settleTime, func() { token = w.receiveToken(token) })
	}
}

func closedClientLeavesLockQueue(t *testing.T, nodes []*cluster.Node) {
	token, waiters := queueForLock(t, nodes, 2, "60000")
	waiters[0].Close()
	settle()
	expect(t, nodes[2], "LOCKINFO k", "...waiting :1...")
	expect(t, nodes[2], "UNLOCK k holder", ":1")
	waiters[1].receiveToken(token)
}

func lockTimesOut(t *testing.T, nodes []*cluster.Node) {
	const wait = 200 * time.Millisecond
	expect(t, nodes[0], "LOCK k holder 60000", ":...")
	for _, n := range nodes {
		requireDuration(t, wait, wait+settleTime, func() { expect(t, n, "LOCK k me 60000 WAIT 200 SHARED", "nil") })
	}
	expect(t, nodes[1], "LOCKINFO k", "...waiting :0...")
}

func ownerKeepsItsPlaceOnAnotherNode(t *testing.T, nodes []*cluster.Node) {
	token, waiters := queueForLock(t, nodes, 2, "60000")
	again := block(t, nodes[2], "LOCK k o0 60000 WAIT 0")
	expect(t, nodes[1], "UNLOCK k holder", ":1")
	token = waiters[0].receiveToken(token)
	again.receive(fmt.Sprint(":", token))
	expect(t, nodes[1], "UNLOCK k o0", ":1")
	waiters[1].receiveToken(token)
}

func deadlockSpansNodes(t *testing.T, nodes []*cluster.Node) {
	expect(t, nodes[0], "LOCK {d}k x 60000", ":...")
	expect(t, nodes[1], "LOCK {d}l y 60000", ":...")
	x := block(t, nodes[2], "LOCK {d}l x 60000 WAIT 0")
	expect(t, nodes[0], "LOCK {d}k y 60000 WAIT 0", "-DEADLOCK these would wait for each other: 'y' for '{d}k', 'x' for '{d}l'")
	expect(t, nodes[0], "UNLOCK {d}l y", ":1")
	x.receiveToken(0)
}

func lockNeverWaitsInTransactions(t *testing.T, nodes []*cluster.Node) {
	defer block(t, nodes[0], "BLPOP {k}other 0").Close() // so that the group has a waiter
	connect(t, nodes[1]).send("MULTI", "LOCK k me 60000 WAIT 0", "LOCK k you 60000 WAIT 0", "EXEC").
		receive("OK", "QUEUED", "QUEUED", "[:... nil]")
	expect(t, nodes[1], `EVAL "return redis.call('LOCK', KEYS[1], 'you', 1000, 'WAIT', 0) == false" 1 k`, ":1")
}

func TestLockQueueSurvivesTheLeader(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader := c.Leader(t)
		token, waiters := queueForLock(t, c.Others(leader), 50, "600000")
		leader.Kill(t)
		passLock(t, c.Others(leader), token, waiters)
	})
}

func TestLockQueueDropsADeadNode(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		leader, victim, survivor := roles(t, c)
		token, waiters := queueForLock(t, []*cluster.Node{victim, survivor}, 2, "600000")
		victim.Kill(t)
		time.Sleep(absenceTime)
		expect(t, leader, "LOCKINFO k", "...next o1...")
		expect(t, leader, "UNLOCK k holder", ":1")
		waiters[1].receiveToken(token)
	})
}

// Renewals that wait for a slow commit get entries of their own, of which some are then always in flight.
func TestRenewalsDoNotStarveWrites(t *testing.T) {
	for name, slowDown := range map[string]func(*sim.Machine){
		"SlowDisks": func(m *sim.Machine) { m.SetSyncTime(100 * time.Millisecond) },
		"SlowLinks": func(m *sim.Machine) { m.ChangeLink(func(l *simnet.Link) { l.Delay = 50 * time.Millisecond }) },
	} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 4, "--groups 2 --replicas 3", func(t *testing.T, c *sim.Cluster) {
				time.Sleep(10 * time.Second) // the leaders spread, which pauses writes for several round trips
				for i := range 40 {
					conn := c.Nodes[i%4].Dial(t)
					defer callEvery(t, time.Duration(50+7*i)*time.Millisecond, func(int) error {
						_, err := conn.Do("LOCK", fmt.Sprint("{k}lock", i), "me", "60000")
						return err
					})()
				}
				for _, m := range c.Machines() {
					slowDown(m)
				}
				for i := range 12 {
					requireDuration(t, 0, 1500*time.Millisecond, func() { expect(t, c.Nodes[i%4], "SET k v", "OK") })
				}
			})
		})
	}
}

// The groups drop the undelivered replies of a removed node, which can still reach them until it learns of its removal.
func TestWaiterAtAPartitionedNodeIsNotMisled(t *testing.T) {
	for _, flags := range []string{"", "--replicas 3"} {
		for _, test := range []struct {
			granted, removed bool
			away             time.Duration
			want             string // empty for any reply that does not deny the grant
		}{
			{granted: true, removed: true, away: 9 * time.Second},
			{granted: true, removed: true, away: 14 * time.Second},
			{granted: true, away: 14 * time.Second, want: ":..."},
			{away: 14 * time.Second, want: "-CLUSTERDOWN..."},
		} {
			t.Run(fmt.Sprintf("%s %+v", flags, test), func(t *testing.T) {
				simulate(t, 4, flags, func(t *testing.T, c *sim.Cluster) {
					leader := c.Leader(t)
					n := c.Nodes[(slices.Index(c.Nodes, leader)+1)%4]
					if flags != "" {
						n = nodeWithoutReplica(t, c)
					}
					id := n.Do(t, "CLUSTER", "MYID").Str
					expect(t, leader, "LOCK l holder 600000", ":...")
					waiter := block(t, n, "LOCK l waiter 600000 WAIT 1000")
					time.AfterFunc(test.away, c.Isolate(sim.MachineOf(n)))
					if test.granted {
						expect(t, leader, "UNLOCK l holder", ":1")
					}
					if test.removed {
						time.Sleep(2 * time.Second) // for any election of the registry
						expect(t, leader, "CLUSTER FORGET "+id, "OK")
					}
					if test.want != "" {
						waiter.receive(test.want)
					} else if reply, err := waiter.Receive(); err == nil && reply.Kind != resp.IntKind && !strings.HasPrefix(reply.Str, "UNKNOWN ") {
						t.Errorf("the waiter holds the lock, and got %s", formatReply(reply))
					}
				})
			})
		}
	}
}
