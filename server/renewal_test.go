package server_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/commands"
	"coordd/commands/trait"
	"coordd/internal/features"
	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
	"coordd/store"
)

func TestRenewalsPassAStalledReplica(t *testing.T) {
	t.Parallel()
	// The request timeout would end a wait, so it is longer than the client's.
	c := startPlaced(t, 3, [][]int{nil}, servertest.WithSetting("request-timeout", "10m"))
	follower := slices.IndexFunc(c.Nodes, func(n *servertest.Node) bool { return n != c.Leader() })
	testwait.Until(t, "feature version 3", func() bool { return c.raft(follower).FeatureVersion() >= features.V3 })
	plain, tracking := cacheClient(t, c.Nodes[follower].Addr()), cacheClient(t, c.Nodes[follower].Addr())
	lease := runLine(plain, "LEASE GRANT 600000").Val().(string)
	renewals := []string{
		"LEASE RENEW " + lease, "LOCK l me 600000", "LOCK l me 600000 WAIT 0", "UNLOCK l me", "LEASE DO " + lease + " LOCK m me 600000",
		"EXTEND q 1 PX 1000", "EXPIREMEMBER s a 9", "PEXPIREMEMBER s a 9", "EXPIREMEMBERAT s a 9", "PEXPIREMEMBERAT s a 9",
	}
	for _, spec := range commands.NewTable(commands.DataGroups()...).All() {
		if spec.Is(trait.Renews) && !slices.ContainsFunc(renewals, func(line string) bool { return strings.EqualFold(strings.Fields(line)[0], spec.Name) }) {
			t.Errorf("%s has no case", spec.Name)
		}
	}
	runAll(t, tracking, "", "CLIENT TRACKING ON", "SET k v", "CONFIG SET maxmemory-policy volatile-lru maxmemory 1")
	// Writes now measure the replica, to see whether it is still full.
	testwait.Until(t, "a full node", func() bool { return redis.HasErrorPrefix(runLine(plain, "LPUSHX absent v").Err(), "OOM") })
	for range 2 {
		c.Nodes[follower].Server().Node().Shards().Group(0).Engine().Inspect(0, func(*store.Tx) {
			for _, db := range []*redis.Client{plain, tracking} {
				for _, line := range renewals {
					if err := runLine(db, line).Err(); err != nil {
						t.Fatalf("%s: %v", line, err)
					}
				}
			}
		})
		must(t, plain.ConfigSet(t.Context(), "maxmemory", "0").Err())
	}
}
