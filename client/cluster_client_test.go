package client_test

import (
	"context"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/integration/cluster"
)

// Each client has one thing to renew, and would by itself never give up on the leader.
func TestClusterClientLeavesAFailedLeader(t *testing.T) {
	t.Parallel()
	for name, fail := range map[string]func(*cluster.Node, cluster.T){"killed": (*cluster.Node).Kill, "frozen": (*cluster.Node).Pause} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			ctx, c := bounded(t), start(t, 3)
			leader := c.Leader(t)
			admin := connect(t, c.Others(leader)[0])
			newClient := func() *redis.ClusterClient {
				db := redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{leader.Addr}, ReadTimeout: time.Hour, ClusterStateReloadInterval: time.Hour})
				t.Cleanup(func() { db.Close() })
				return db
			}
			lock := must[*client.Lock](t)(client.Acquire(ctx, newClient(), "door", client.LockConfig{TTL: 15 * time.Second}))
			must[*client.Member](t)(client.NewPool(newClient(), "web").Register(ctx, "a", client.MemberConfig{}))
			fail(leader, t)
			// Only a renewal that reaches the new leader undoes these.
			cluster.Poll(t, within, "a new leader", func() error {
				return errors.Join(admin.Del(ctx, "web").Err(), admin.PExpire(ctx, "door", time.Hour).Err())
			})
			cluster.Poll(t, within, "renewals", func() error { return renewed(ctx, admin) })
			if err := lock.Err(); err != nil {
				t.Error(err)
			}
		})
	}
}

func renewed(ctx context.Context, db *redis.Client) error {
	if members, ttl := db.SCard(ctx, "web").Val(), db.PTTL(ctx, "door").Val(); members != 1 || ttl <= 0 || ttl > time.Minute {
		return fmt.Errorf("%d members, and the lock has %v left", members, ttl)
	}
	return nil
}

// Blocked commands occupy every pooled connection of a client.
func TestRenewalsPassBlockedCommands(t *testing.T) {
	t.Parallel()
	n := start(t, 1).Nodes[0]
	own := redis.NewClient(&redis.Options{Addr: n.Addr, PoolSize: 1})
	t.Cleanup(func() { own.Close() })
	for name, db := range map[string]redis.UniversalClient{"own": own, "dialed": dial(t, client.DialConfig{PoolSize: 1}, n.Addr)} {
		ctx := bounded(t)
		lock := must[*client.Lock](t)(client.Acquire(ctx, db, name, client.LockConfig{TTL: 6 * time.Second}))
		go db.BLPop(ctx, 0, "empty")
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n.Do(t, "PEXPIRE", name, "3600000")
			cluster.Poll(t, within, "a renewal", func() error {
				if ttl := n.Do(t, "PTTL", name).Int; ttl > 6000 {
					return fmt.Errorf("%d ms left", ttl)
				}
				return nil
			})
			if err := lock.Unlock(); err != nil {
				t.Error(err)
			}
		})
	}
}
