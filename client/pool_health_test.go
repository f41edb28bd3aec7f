package client_test

import (
	"fmt"
	"testing"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
)

func TestViewShowsHealthAndDrains(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	c.WaitUpgraded(t)
	ctx, n := bounded(t), c.Nodes[0]
	n.Do(t, "ACL", "SETUSER", "follower", "on", ">secret", "~*", "+@all", "-pickinfo")
	follower := redis.NewClient(&redis.Options{Addr: n.Addr, Username: "follower", Password: "secret"})
	defer follower.Close()
	n.Do(t, "SADD", "web", "both", "drained", "marked", "up")
	for _, member := range []string{"both", "drained"} {
		n.Do(t, "POOLDRAIN", "web", member)
	}
	for _, member := range []string{"both", "marked"} {
		n.Do(t, "PICKMARK", "web", member, "DOWN")
	}
	full := must[*client.PoolView](t)(client.NewPool(connect(t, n), "web").View(ctx))
	defer full.Close()
	if got, want := fmt.Sprint(full.Health()), "map[both:down drained:up marked:down up:up]"; got != want {
		t.Errorf("the health is %s, want %s", got, want)
	}
	limited := must[*client.PoolView](t)(client.NewPool(follower, "web").View(ctx))
	defer limited.Close()
	n.Do(t, "POOLUNDRAIN", "web", "both")
	cluster.Poll(t, within, "drains to show without PICKINFO", func() error {
		if got := fmt.Sprint(limited.Members()); got != "map[both:1 drained:0 marked:1 up:1]" {
			return fmt.Errorf("the members are %s", got)
		}
		return nil
	})
}

func TestRejoinRestoresAMarkWithItsReason(t *testing.T) {
	t.Parallel()
	c := start(t, 1)
	c.WaitUpgraded(t)
	ctx, db := bounded(t), connect(t, c.Nodes[0])
	for _, expiry := range [][]any{nil, {"PX", 600_000}} {
		pool := fmt.Sprint("web", len(expiry))
		member := must[*client.Member](t)(client.NewPool(db, pool).Register(ctx, "a", client.MemberConfig{}))
		must[any](t)(db.Do(ctx, append([]any{"PICKMARK", pool, "a", "DOWN", "REASON", "slow"}, expiry...)...).Result())
		if err := member.Leave(ctx); err != nil {
			t.Fatal(err)
		}
		defer must[*client.Member](t)(member.Rejoin(ctx)).Leave(ctx)
		info := must[any](t)(db.Do(ctx, "PICKINFO", pool, "FULL").Result()).(map[any]any)["a"].(map[any]any)
		if expires := info["up-in"].(int64) > 0; info["health-reason"] != "slow" || expires != (expiry != nil) {
			t.Errorf("after a mark with %v: %v", expiry, info)
		}
	}
}
