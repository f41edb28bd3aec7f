package client_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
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
			// Only a renewal that reaches the new leader adds the member again, and raises the TTL.
			cluster.Poll(t, within, "a new leader", func() error {
				return admin.Del(ctx, "web").Err()
			})
			cluster.Poll(t, within, "renewals", renewed(ctx, admin))
			if err := lock.Err(); err != nil {
				t.Error(err)
			}
		})
	}
}

// renewed returns a check that passes once the pool has its member, and the lock's TTL has been seen to rise.
func renewed(ctx context.Context, db *redis.Client) func() error {
	lowest, rose := time.Hour, false
	return func() error {
		members, ttl := db.SCard(ctx, "web").Val(), db.PTTL(ctx, "door").Val()
		if ttl > 0 {
			lowest, rose = min(lowest, ttl), rose || ttl > lowest+time.Second/2
		}
		if members != 1 || !rose {
			return fmt.Errorf("%d members, and the lock has %v left", members, ttl)
		}
		return nil
	}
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
			lowest := n.Do(t, "PTTL", name).Int
			cluster.Poll(t, within, "a renewal", func() error {
				if ttl := n.Do(t, "PTTL", name).Int; ttl < lowest+500 {
					lowest = min(lowest, ttl)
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
