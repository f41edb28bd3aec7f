package server_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/features"
	"coordd/internal/health"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm"
	"coordd/server/servertest"
)

// isolateRegistry makes one node the only voter of group 0, so that killing it costs no other quorum.
func (c *placedCluster) isolateRegistry(node int) {
	c.t.Helper()
	c.assign(raftfsm.MetaGroup, []int{node})
	for _, other := range c.running() {
		testwait.Until(c.t, "one voter in group 0", func() bool {
			return !slices.ContainsFunc(c.raft(other).Route(raftfsm.MetaGroup).Servers(), func(s raftfsm.Server) bool {
				return s.Voter != (s.ID == c.Nodes[node].Server().ID())
			})
		})
	}
}

// awaitRegistryOutage returns once a node's last confirmation by group 0 is too old to be of use.
func (c *placedCluster) awaitRegistryOutage(node int) {
	c.t.Helper()
	testwait.Until(c.t, "group 0 to be down for a second", func() bool {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		defer cancel()
		_, err := c.raft(node).Group(raftfsm.MetaGroup).ReadIndex(ctx)
		return err != nil
	})
}

func (c *placedCluster) login(node int, user string) *redis.Client {
	return connect(c.t, redis.Options{Addr: c.Nodes[node].Addr(), Username: user, Password: "secret"})
}

func TestGroupsServeWithoutTheRegistry(t *testing.T) {
	t.Parallel()
	const registry, host, outsider, absent = 3, 0, 1, 2
	c := startPlaced(t, 4, [][]int{{host}}, servertest.WithSetting("http-addr", anyPort))
	c.isolateRegistry(registry)
	ctx, admin := t.Context(), c.client(host)
	for _, user := range []string{"app", "revoked"} {
		must(t, runLine(admin, "ACL SETUSER "+user+" on >secret ~* &* +@all").Err())
	}
	c.Nodes[absent].Kill()
	must(t, runLine(admin, "ACL SETUSER revoked -set").Err())
	c.place(2, host)
	c.reshard(2)
	key := keyIn(2, 2, "k")
	across := "MSET " + keyIn(1, 2, "k") + " v " + key + " v"
	lease, err := runLine(c.login(host, "app"), "LEASE GRANT 600000").Text()
	must(t, err)
	check := func(node int) {
		t.Helper()
		app := c.login(node, "app")
		for _, line := range []string{"LEASE RENEW " + lease, "LEASE DO " + lease + " SET " + key + " v", "GET " + key, "LOCK job me 600000", "DBSIZE", across} {
			if err := runLine(app, line).Err(); err != nil {
				t.Fatalf("node %d: %s: %v", node, line, err)
			}
		}
		wantRefusal(t, c.login(node, "revoked").Set(ctx, key, "v", 0).Err(), "NOPERM")
	}

	c.Nodes[registry].Kill()
	c.awaitRegistryOutage(host)
	check(host)
	check(outsider)

	c.Nodes[absent].Restart() // it has missed the revocation, the new group and the move
	check(absent)

	c.Nodes[outsider].Kill()
	c.Nodes[absent].Kill()
	c.Nodes[host].Restart() // no other node can tell it the slot map
	check(host)
	awaitPage(t, c.Nodes[host].Server(), "/readyz", "200")
}

// A restarted node has only its snapshot of group 0, which may be older than the upgrade. It must not take the cluster
// for one at the previous version.
func TestFeatureVersionIsKnownWithoutTheRegistry(t *testing.T) {
	t.Parallel()
	const host, registry, outsider = 0, 1, 2
	c := startPlaced(t, 3, [][]int{{host}, {host}}, holdOldestVersion())
	c.isolateRegistry(registry)
	c.Nodes[outsider].Restart()
	if got := c.raft(outsider).ClusterFeatureVersion(); got != features.Oldest {
		t.Fatalf("before the raise, a restarted node knows feature version %d", got)
	}
	for _, node := range c.running() {
		c.raft(node).SetMaxFeatureVersion(features.Latest)
	}
	for _, node := range c.running() {
		testwait.Until(t, "the raise", func() bool { return c.raft(node).FeatureVersion() == features.Latest })
	}
	c.Nodes[registry].Kill()
	for _, node := range []int{host, outsider} {
		c.Nodes[node].Kill()
		c.Nodes[node].Restart()
		if got := c.raft(node).Group(raftfsm.MetaGroup).FeatureVersion(); got == features.Latest {
			t.Fatalf("group 0 has feature version %d at node %d, so the test shows nothing", got, node)
		}
		if got := c.raft(node).FeatureVersion(); got != features.Latest {
			t.Errorf("node %d serves at feature version %d", node, got)
		}
	}
	for _, command := range [][]any{{"LOCKSCAN", 0}, {"POOLSCAN", 0, "FULL"}, {"QUEUESCAN", 0}} {
		must(t, c.client(host).Do(t.Context(), command...).Err())
	}
}

// A node may lack the raise in its files too, if it was stopped before the entry arrived.
func TestFeatureVersionIsPassedOnWithoutTheRegistry(t *testing.T) {
	t.Parallel()
	const host, registry, outsider = 0, 1, 2
	c := startPlaced(t, 3, [][]int{{host}}, holdOldestVersion())
	c.isolateRegistry(registry)
	c.Nodes[registry].Kill()
	c.raft(host).NoteFeatureVersion(features.Latest)
	c.Nodes[outsider].Restart()
	must(t, c.client(outsider).Set(t.Context(), "k", "v", 0).Err())
	if got := c.raft(outsider).ClusterFeatureVersion(); got != features.Latest {
		t.Errorf("a node serves, but knows only feature version %d", got)
	}
}

func holdOldestVersion() servertest.Option {
	return servertest.WithSetting("max-feature-version", fmt.Sprint(features.Oldest))
}

// runAll runs commands, in which @ stands for a key, and fails if one returns an error.
func runAll(t *testing.T, db *redis.Client, key string, lines ...string) {
	t.Helper()
	for _, line := range lines {
		if err := runLine(db, strings.ReplaceAll(line, "@", key)).Err(); err != nil {
			t.Fatalf("%s: %v", line, err)
		}
	}
}

func TestNothingDependsOnAnIdleGroup(t *testing.T) {
	t.Parallel()
	const survivor, dead = 1, 2
	c := startPlaced(t, 3, [][]int{{0}, {survivor, dead}})
	ctx, key := t.Context(), keyIn(2, 2, "k")
	c.reshard(1)
	c.awaitReport(0, "the reshard to end", func(r health.Report) bool { return r.Reshard == nil })
	reply, err := runLine(c.client(0), "CHANGES PREFIX svc: FROM $").Slice()
	must(t, err)
	c.Nodes[dead].Kill()
	for _, node := range c.running() {
		db := c.client(node)
		dialRESP(t, c.Nodes[node].Addr(), "HELLO 3", "PSUBSCRIBE *", "CLIENT TRACKING ON BCAST")
		lease, err := runLine(db, "LEASE GRANT 600000").Text()
		must(t, err)
		runAll(t, db, key,
			"SET svc:a v", fmt.Sprint("CHANGES PREFIX svc: FROM ", reply[0], " BLOCK 0"), "CHANGES PREFIX svc: FROM 0",
			"LEASE DO "+lease+" SET @ v", "LEASE INFO "+lease, "LEASE LIST 0", "LEASE REVOKE "+lease,
			"SCRIPT LOAD return(1)", "SCRIPT EXISTS 0", "SCRIPT FLUSH", "EVAL return(1) 0", "FUNCTION LIST", "FUNCTION FLUSH",
			"KEYS *", "SCAN 0", "DBSIZE", "RANDOMKEY", "LOCKSCAN 0", "SWAPDB 1 2", "FLUSHDB", "FLUSHALL",
			"PUBLISH @ m", "PUBSUB CHANNELS", "PUBSUB NUMPAT", "INFO everything", "SAVE", "CLUSTER SHARDS",
			"CONFIG SET script-max-steps 100000", "ACL SETUSER u on",
		)
	}
	db := c.client(0)
	testwait.Until(t, "the removal", func() bool { return runLine(db, "CLUSTER REMOVE "+c.Nodes[dead].Addr()).Err() == nil })
	c.awaitReport(survivor, "the removed node to be forgotten", func(r health.Report) bool { return len(r.Nodes) == 2 })
	runAll(t, db, "", "CLUSTER DRAIN "+c.Nodes[survivor].Addr(), "CLUSTER REMOVE "+c.Nodes[survivor].Addr())
	must(t, db.Set(ctx, key, "v", 0).Err())
}
