package server_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"coordd/internal/health"
	"coordd/internal/testing/testwait"
	"coordd/ring"
	"coordd/server/servertest"
)

// awaitReport waits until a node's CLUSTER STATUS matches.
func (c *placedCluster) awaitReport(node int, what string, match func(health.Report) bool) {
	c.t.Helper()
	db, text, found := c.client(node), "", false
	defer func() {
		if !found {
			c.t.Log(text)
		}
	}()
	testwait.Until(c.t, what, func() bool {
		var r health.Report
		text, _ = runLine(db, "CLUSTER STATUS").Text()
		found = json.Unmarshal([]byte(text), &r) == nil && match(r)
		return found
	})
}

// hosting matches a settled cluster in which each live node holds so many groups.
func hosting(groups int) func(health.Report) bool {
	return func(r health.Report) bool {
		return !r.Rebalancing && r.State != health.Unavailable &&
			!slices.ContainsFunc(r.Nodes, func(n health.Node) bool { return n.Up && len(n.Hosts) != groups })
	}
}

func TestNodeReportsGroupsThatItDoesNotHost(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, make([][]int, 3), servertest.WithSetting("replicas", "1"), servertest.WithSetting("http-addr", anyPort))
	for node := range c.Nodes {
		c.awaitReport(node, "one group per node", hosting(1))
	}
	key := keyIn(1, 3, "\xff")
	host, other := c.leaderOf(1), c.nonHost(key)
	db, srv := c.client(other), c.Nodes[other].Server()
	expect := func(line, want string) {
		t.Helper()
		testwait.Until(t, line+" to show "+want, func() bool { return strings.Contains(fmt.Sprint(runLine(db, line).Val()), want) })
	}
	must(t, runLine(db, "LOCK "+key+" holder 3600000").Err())
	expect(fmt.Sprint("CLUSTER COUNTKEYSINSLOT ", ring.SlotOf(key)), "1")
	expect(fmt.Sprint("CLUSTER GETKEYSINSLOT ", ring.SlotOf(key), " 5"), key)
	expect("INFO keyspace", "db0:keys=1,")
	expect("INFO raft", "raft_group_1:role=none,")
	expect("ROLE", port(c.Nodes[host].Addr())+" connected")
	expect("SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", port(c.Nodes[host].Addr()))
	expect("CLUSTER INFO", "cluster_size:3")
	awaitPage(t, srv, "/api/locks", `"owner":"holder"`)
	awaitPage(t, srv, "/metrics", `group_hosted{group="1"} 0`, `raft_has_leader{group="1"} 1`, "replication_factor 1")

	c.Nodes[host].Kill()
	c.awaitReport(other, "only group 1 to fail", func(r health.Report) bool {
		return r.State == health.Unavailable && r.Groups[1].Voters == 1 && r.Groups[1].UnderReplicated && r.Groups[2].Available && r.Groups[3].Available
	})
	awaitPage(t, srv, "/metrics", `raft_has_leader{group="1"} 0`)
}

func TestDiscoveryFollowsResharding(t *testing.T) {
	t.Parallel()
	c := startPlaced(t, 3, make([][]int, 2), servertest.WithSetting("replicas", "1"), servertest.WithSetting("notify-keyspace-events", "E$"))
	db := c.client(0)
	c.reshard(3)
	c.awaitReport(0, "one group per node", hosting(1))
	checkFanOut(t, c.Nodes[0].Addr(), 3)

	c.reshard(1)
	c.awaitReport(0, "idle groups to be hidden", func(r health.Report) bool { return r.Reshard == nil && len(r.Groups) == 2 })
	testwait.Until(t, "one shard with all nodes online", func() bool {
		shards := db.ClusterShards(t.Context()).Val()
		return len(shards) == 1 && strings.Count(fmt.Sprint(shards), "online") == 3 && db.ConfigGet(t.Context(), "groups").Val()["groups"] == "1"
	})
}

func TestReshardPlanNamesNodesWithoutClusterPort(t *testing.T) {
	t.Parallel()
	for groups, want := range map[int]bool{1: true, 2: false} { // servertest opens it for several groups
		c := startPlaced(t, 1, make([][]int, groups))
		plan, err := runLine(c.client(0), "CLUSTER RESHARD PLAN 3").Text()
		must(t, err)
		if strings.Contains(plan, c.Nodes[0].Addr()) != want {
			t.Errorf("with %d groups, the plan is %s", groups, plan)
		}
	}
}
