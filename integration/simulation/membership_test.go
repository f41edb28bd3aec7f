package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/internal/sim"
	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// An isolated leader refuses to remove the other nodes, and their writes survive its return.
func TestALeaderAloneRemovesNobody(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		awaitDiscovery(t, c)
		leader := c.Leader(t)
		expect(t, leader, "RPUSH list before", ":1")
		heal := c.Isolate(sim.MachineOf(leader))
		var removals []*testConn
		for _, n := range c.Others(leader) {
			removals = append(removals, connect(t, leader).send("CLUSTER FORGET "+n.Do(t, "CLUSTER", "MYID").Str))
		}
		for i, n := range c.Others(leader) {
			expect(t, n, "RPUSH list during", fmt.Sprint(":", i+2))
		}
		for _, r := range removals {
			r.receive("-...")
		}
		heal()
		awaitDiscovery(t, c)
		for _, n := range c.Nodes {
			expect(t, n, "LRANGE list 0 -1", "[before during during]")
			if page := n.Do(t, "CLUSTER", "NODES").Str; strings.Count(page, "\n") != len(c.Nodes) {
				t.Errorf("%s lists these nodes:\n%s", n.Name, page)
			}
		}
		c.RequireEqual(t, 1)
	})
}

// Nodes may start in any order, and one of three accepts no write.
func TestServeInAnyOrder(t *testing.T) {
	sim.Run(t, cluster.Options{}, func(t *testing.T, c *sim.Cluster) {
		c.Nodes[2].Start(t)
		time.Sleep(failoverTime)
		if reply, err := c.Nodes[2].Try("SET", "k", "v"); err == nil && !reply.IsError() {
			t.Fatalf("one node of three answered a write with %q", reply.Str)
		}
		c.Nodes[1].Start(t)
		time.Sleep(time.Second)
		c.StartAll(t)
		for i, n := range c.Nodes {
			expect(t, n, "INCR n", fmt.Sprint(":", i+1))
			for _, reader := range c.Nodes {
				expect(t, reader, "GET n", fmt.Sprint(i+1))
			}
		}
		c.RequireEqual(t, 1)
	})
}

// A new node catches up as a non-voter, then votes, and is the same member after a restart.
func TestJoin(t *testing.T) {
	simulate(t, 3, "--snapshot-entries 100", func(t *testing.T, c *sim.Cluster) {
		leader, follower, _ := roles(t, c)
		repeat(t, leader, 300, "INCR n", ":...")
		fourth, wasNonvoter := c.Add(t), false
		sim.MachineOf(fourth).SetSyncTime(settleTime) // so that catching up outlasts a poll
		fourth.Start(t)
		cluster.Poll(t, cluster.ReadyWithin, "four voters", func() error {
			wasNonvoter = wasNonvoter || len(raftOf(t, leader).Nonvoters) > 0
			return checkVoters(t, leader, 4)
		})
		if !wasNonvoter {
			t.Error("the new node had a vote from the start")
		}
		c.StartAll(t)
		c.RequireEqual(t, 1)
		fourth.Restart(t)
		follower.Kill(t) // a majority now needs the new vote
		expect(t, fourth, "INCR n", ":301")
		c.RequireEqual(t, 1)
	})
}

// Forwarding works across continents, although peer authentication takes three round trips.
func TestNodesFarApart(t *testing.T) {
	short.Skip(t) // deriving keys from the secret takes seconds
	secret := filepath.Join(t.TempDir(), "secret")
	if err := os.WriteFile(secret, []byte("the secret of this cluster\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	simulate(t, 3, "--heartbeat-timeout 2s --election-timeout 2s --cluster-secret-file "+secret, func(t *testing.T, c *sim.Cluster) {
		for _, from := range c.Machines() {
			for _, to := range c.Machines() {
				c.Net.SetDelay(from.Host(), to.Host(), 150*time.Millisecond)
				for _, conn := range c.Net.Conns(from.Host(), to.Host()) {
					conn.Reset()
				}
			}
		}
		for i, n := range c.Nodes {
			expect(t, n, "INCR n", fmt.Sprint(":", i+1))
		}
	})
}

func TestDeadVoterIsReportedAndThenRemoved(t *testing.T) {
	simulate(t, 3, "--remove-dead-after 2s", func(t *testing.T, c *sim.Cluster) {
		n, dead := c.Nodes[0], c.Nodes[2].Do(t, "CLUSTER", "MYID").Str
		c.Nodes[2].Kill(t)
		time.Sleep(failoverTime + discoveryTime)
		expect(t, n, "CLUSTER STATUS", "...coordd cluster remove --addr "+n.Addr+" "+dead+"...")
		c.Add(t).Start(t)
		n.WaitLayout(t, cluster.Layout{Nodes: 3, Replicas: 3})
	})
}

// A stopping node disconnects blocked clients without a reply. An error would reach the
// application, whereas clients reconnect by themselves.
func TestStopDisconnectsBlockedClientsWithoutAReply(t *testing.T) {
	simulate(t, 1, "", func(t *testing.T, c *sim.Cluster) {
		waiters := blockEveryKind(t, c.Nodes[0])
		c.Nodes[0].Stop(t)
		for _, w := range waiters {
			w.requireClosed()
		}
	})
}

// blockEveryKind blocks one client with each kind of command.
func blockEveryKind(t *testing.T, n *cluster.Node) (waiters []*testConn) {
	expect(t, n, "LOCK lock holder 600000", ":...")
	expect(t, n, "XGROUP CREATE stream g $ MKSTREAM", "OK")
	for _, line := range []string{
		"BLPOP list 0", "BZPOPMIN zset 0", "RESERVE jobs me PX 600000 BLOCK 0", "LOCK lock me 600000 WAIT 600000",
		"XREAD BLOCK 0 STREAMS stream $", "XREADGROUP GROUP g me BLOCK 0 STREAMS stream >", "CHANGES KEY list FROM $ BLOCK 0",
	} {
		waiters = append(waiters, block(t, n, line))
	}
	return waiters
}

// A node that removes itself keeps running until the caller has disconnected.
func TestRemovedNodeDisconnectsWaitingClients(t *testing.T) {
	for name, flags := range map[string]string{"FullReplication": "", "Placement": "--replicas 2"} {
		t.Run(name, func(t *testing.T) {
			simulate(t, 3, flags, func(t *testing.T, c *sim.Cluster) {
				leaving := c.Leader(t)
				remover := connect(t, leaving)
				waiters := append(blockEveryKind(t, leaving), subscribe(t, leaving, "news"), connectTracking(t, leaving, ""))
				remover.expect("CLUSTER REMOVE "+leaving.Addr, leaving.Do(t, "CLUSTER", "MYID").Str)
				time.Sleep(time.Second / 2)
				for _, w := range waiters {
					w.requireClosed()
				}
				remover.expect("PING", "PONG")
				other := connect(t, c.Others(leaving)[0])
				other.send("RPUSH list x", "ZADD zset 1 x", "LPUSH jobs x", "UNLOCK lock holder").receive(":1", ":1", ":1", ":1")
				other.send("BLPOP list 0", "BZPOPMIN zset 0", "RESERVE jobs next PX 1000 BLOCK 0", "LOCK lock next 1000 WAIT 0").
					receive("[list x]", "[zset x 1]", "[:... x :...]", ":...")
			})
		})
	}
}

// Behind a load balancer, a client may take an ID to another node, or to one that has restarted.
func TestClientIDsMatchOnlyInTheirProcess(t *testing.T) {
	simulate(t, 3, "", func(t *testing.T, c *sim.Cluster) {
		const connections = 20
		processes := map[int64]bool{}
		var ids []int64
		latest := map[*cluster.Node][]int64{} // those of each node's latest process
		for _, n := range []*cluster.Node{c.Nodes[0], c.Nodes[1], c.Nodes[0]} {
			n.Restart(t)
			var own []int64
			for range connections {
				conn := connect(t, n)
				own = append(own, conn.id())
				conn.block("BLPOP list 0")
			}
			admin := connect(t, n)
			for _, id := range ids {
				admin.expect(fmt.Sprint("CLIENT UNBLOCK ", id), ":0")
				admin.expect(fmt.Sprint("CLIENT TRACKING ON REDIRECT ", id), "-ERR The client ID you want redirect to does not exist")
			}
			admin.expect(fmt.Sprint("CLIENT UNBLOCK ", own[0]), ":1")
			for _, id := range latest[n] {
				admin.expect(fmt.Sprint("CLIENT KILL ID ", id), ":0")
			}
			latest[n] = own
			ids = append(ids, own...)
		}
		for _, id := range ids {
			processes[id>>24] = true // as the client packages do
			if id >= 1<<53 {
				t.Errorf("%d is not exact in JavaScript", id)
			}
		}
		if len(processes) != 3 {
			t.Errorf("the IDs of three processes name %d", len(processes))
		}
	})
}
