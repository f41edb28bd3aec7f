package client_test

import (
	"errors"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
)

func TestSentinelClientOutlivesAFrozenSentinel(t *testing.T) {
	t.Parallel()
	ctx, c := bounded(t), start(t, 3)
	leader := c.Leader(t)
	admin := connect(t, c.Others(leader)[0])
	db := redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{leader.Addr}, ReadTimeout: time.Hour})
	defer db.Close()
	pool := client.NewPool(db, "web")
	lock := must[*client.Lock](t)(client.Acquire(ctx, db, "door", client.LockConfig{TTL: 15 * time.Second}))
	view := must[*client.PoolView](t)(pool.View(ctx))
	defer view.Close()
	cluster.Poll(t, within, "the client to list the nodes", func() error {
		if !client.HasStandby(db) {
			return errors.New("it has none")
		}
		return nil
	})
	leader.Pause(t)
	defer leader.Kill(t) // or Close waits for it
	cluster.Poll(t, within, "a new leader", func() error {
		return admin.SAdd(ctx, "web", "a").Err()
	})
	cluster.Poll(t, within, "a renewal", renewed(ctx, admin))
	awaitMembers(t, view, map[string]float64{"a": 1})
	if err := lock.Err(); err != nil {
		t.Error(err)
	}
}
