package simulation

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"coordd/integration/cluster"
	"coordd/integration/internal/sim"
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
	if testing.Short() {
		t.Skip("deriving keys from the secret takes seconds")
	}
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
