package server_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/servertest"
)

// isolateRegistry makes one node the only voter of group 0, so that killing it costs no other quorum.
func (c *placedCluster) isolateRegistry(node int) {
	c.t.Helper()
	c.assign(raftfsm.MetaGroup, []int{node})
	for _, other := range c.running() {
		eventually(c.t, "one voter in group 0", func() bool {
			return !slices.ContainsFunc(c.raft(other).Route(raftfsm.MetaGroup).Servers(), func(s raftfsm.Server) bool {
				return s.Voter != (s.ID == c.Nodes[node].Server().ID())
			})
		})
	}
}

// awaitRegistryOutage returns once a node's last confirmation by group 0 is too old to be of use.
func (c *placedCluster) awaitRegistryOutage(node int) {
	c.t.Helper()
	eventually(c.t, "group 0 to be down for a second", func() bool {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		defer cancel()
		_, err := c.raft(node).Group(raftfsm.MetaGroup).ReadIndex(ctx)
		return err != nil
	})
}

func (c *placedCluster) login(node int, user string) *redis.Client {
	return connect(c.t, redis.Options{Addr: c.Nodes[node].Addr(), Username: user, Password: "secret"})
}

// moveToSecondGroup moves some slots and returns a key in them. A reshard would hand the
// placement to the rebalancer.
func (c *placedCluster) moveToSecondGroup() (key string) {
	c.t.Helper()
	c.moveUntil("")
	moved, _ := unevenMove()
	for i := 0; !moved.Has(ring.SlotOf(key)) || key == ""; i++ {
		key = fmt.Sprint("moved", i)
	}
	return key
}

func TestGroupsServeWithoutTheRegistry(t *testing.T) {
	t.Parallel()
	const registry, host, outsider, absent = 3, 0, 1, 2
	c := startPlaced(t, 4, [][]int{{host}, {host}}, servertest.WithSetting("http-addr", anyPort))
	c.isolateRegistry(registry)
	ctx, admin := t.Context(), c.client(host)
	for _, user := range []string{"app", "revoked"} {
		must(t, runLine(admin, "ACL SETUSER "+user+" on >secret ~* &* +@all").Err())
	}
	c.Nodes[absent].Kill()
	must(t, runLine(admin, "ACL SETUSER revoked -set").Err())
	key := c.moveToSecondGroup()
	lease, err := runLine(c.login(host, "app"), "LEASE GRANT 600000").Text()
	must(t, err)
	check := func(node int) {
		t.Helper()
		app := c.login(node, "app")
		for _, line := range []string{"LEASE RENEW " + lease, "LEASE DO " + lease + " SET " + key + " v", "GET " + key, "LOCK job me 600000", "DBSIZE"} {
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

	c.Nodes[absent].Restart() // it has missed the revocation and the move
	check(absent)

	c.Nodes[outsider].Kill()
	c.Nodes[absent].Kill()
	c.Nodes[host].Restart() // no other node can tell it the slot map
	check(host)
	awaitPage(t, c.Nodes[host].Server(), "/readyz", "200")
}
