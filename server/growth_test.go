package server_test

import (
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testwait"
	"coordd/server/servertest"
	"coordd/store"
)

func TestDeliveriesOnAFullNode(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"noeviction", "volatile-lru"} {
		t.Run(policy, func(t *testing.T) {
			node := servertest.Start(t, servertest.WithSetting("groups", "2"), servertest.WithSetting("request-timeout", "30s"))
			ctx, db := t.Context(), cacheClient(t, node.Addr())
			testwait.Until(t, "feature version 4", func() bool { return node.Server().Node().Raft().FeatureVersion() >= store.FeatureV4 })
			must(t, db.Eval(ctx, "for i = 1, 15000 do redis.call('XADD', KEYS[1], i, 'f', 'v') end return 1", []string{"s"}).Err())
			keys, ids := "", ""
			for _, key := range []string{"s", "a", "b", "c", "d", "e"} { // of both groups
				must(t, db.XGroupCreateMkStream(ctx, key, "g", "0").Err())
				keys, ids = keys+" "+key, ids+" >"
			}
			must(t, db.Do(ctx, "CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", 1).Err())
			refused := func(line string) bool { return redis.HasErrorPrefix(runLine(db, line).Err(), "OOM") }
			testwait.Until(t, "a full node", func() bool { return refused("LPUSHX absent v") })

			const read = "XREADGROUP GROUP g c COUNT 100 "
			must(t, runLine(db, read+"STREAMS s >").Err())
			testwait.Until(t, "the end of the headroom", func() bool { return refused(read + "STREAMS s >") })
			play(t, strings.NewReplacer("READ ", read, "KEYS", keys+ids).Replace(`
				READ BLOCK 1 STREAMS s > -> OOM
				READ BLOCK 1 STREAMS KEYS -> OOM
				READ BLOCK 1 STREAMS s 0 -> map[s:[[1-0
				XGROUP SETID s g $ -> OK
				READ BLOCK 1 NOACK STREAMS s > -> redis: nil
				XACK s g 1-0 -> 1`), db)
			must(t, runLine(db, "LOCK new me 1000").Err())
			must(t, runLine(db, "XGROUP DELCONSUMER s g c").Err())
			testwait.Until(t, "deliveries", func() bool { return !refused(read + "BLOCK 1 STREAMS s >") })
		})
	}
}
