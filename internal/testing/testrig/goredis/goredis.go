// Package goredis makes go-redis clients that never resend a command, so that every failure shows.
package goredis

import (
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testrig/cluster"
)

// Plain returns a client of one node.
func Plain(addr string) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, ReadTimeout: cluster.OpTimeout})
}

// Cluster returns a Redis Cluster client.
func Cluster(addr string) *redis.ClusterClient {
	return redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{addr}, MaxRedirects: -1, ReadTimeout: cluster.OpTimeout, ClusterStateReloadInterval: time.Second,
	})
}

// Sentinel returns a client of the master that the node names.
func Sentinel(addr string) *redis.Client {
	return redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "mymaster", SentinelAddrs: []string{addr}, MaxRetries: -1, ReadTimeout: cluster.OpTimeout,
	})
}

// EachKind returns a plain, a Sentinel and a Cluster client, by name. They are closed when the test ends.
func EachKind(t cluster.T, addr string) map[string]redis.UniversalClient {
	clients := map[string]redis.UniversalClient{"plain": Plain(addr), "sentinel": Sentinel(addr), "cluster": Cluster(addr)}
	for _, client := range clients {
		t.Cleanup(func() { client.Close() })
	}
	return clients
}
