package server_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testwait"
	"coordd/server/servertest"
)

func TestMovesEvictNothing(t *testing.T) {
	t.Parallel()
	const keys = 100 // 5 MB, which would exceed the limit if a third of it counted twice
	ctx, c := t.Context(), startPlaced(t, 1, [][]int{nil},
		servertest.WithSetting("maxmemory-policy", "allkeys-lru"), servertest.WithSetting("maxmemory", "6500kb"))
	db := c.client(0)
	var pairs []string
	for i := range keys {
		pairs = append(pairs, fmt.Sprint("k", i), strings.Repeat("x", 50_000))
	}
	must(t, db.MSet(ctx, pairs).Err())
	for _, groups := range []int{2, 1, 2} {
		c.reshard(groups)
		if n, err := db.DBSize(ctx).Result(); n != keys {
			t.Fatalf("%d keys in %d groups, %v", n, groups, err)
		}
	}
	must(t, db.ConfigSet(ctx, "maxmemory", "1mb").Err())
	testwait.Until(t, "moved keys to be evicted too", func() bool { return db.DBSize(ctx).Val() < keys/4 })
}

func TestShrinkWaitsForMemory(t *testing.T) {
	t.Parallel()
	ctx, c := t.Context(), startPlaced(t, 2, [][]int{{0}, {1}}, servertest.WithSetting("maxmemory-policy", "volatile-lru"))
	db, full, moving := c.client(1), keyIn(1, 2, "k"), keyIn(2, 2, "k")
	must(t, db.Set(ctx, full, strings.Repeat("x", 2<<20), 0).Err())
	must(t, db.Set(ctx, moving, "v", 0).Err())
	must(t, db.ConfigSet(ctx, "maxmemory", "1mb").Err())
	testwait.Until(t, "OOM", func() bool { return redis.HasErrorPrefix(db.Set(ctx, full+"2", "v", 0).Err(), "OOM") })
	must(t, runLine(db, "CLUSTER RESHARD START 1").Err())
	testwait.Until(t, "the move to wait", func() bool {
		if c.groupOf(moving) == 1 {
			t.Fatal("slots moved to a node that is out of memory")
		}
		return strings.Contains(runLine(db, "CLUSTER RESHARD STATUS").String(), "maxmemory")
	})
	must(t, db.Del(ctx, full).Err())
	c.reshard(1)
	must(t, db.Get(ctx, moving).Err())
}
