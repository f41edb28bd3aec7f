// Package watch measures coordd's leases and change feed beside etcd's, on three nodes each.
// bench/WATCH.md describes the method.
package watch

import (
	"fmt"
	"runtime"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	connections    = 50 // of writers and lease holders
	valueBytes     = 64
	requestTimeout = 30 * time.Second // of one request or batch
)

// Suite returns the benchmark. -rounds and -turn apply to the SET rows.
func Suite() runner.Suite {
	return runner.Suite{Name: "watch", About: "leases and CHANGES, beside etcd", Rounds: 30, Turn: 600 * time.Millisecond, Run: func(b *runner.B) {
		logging.Disable()
		b.Text("etcd %s, 3 nodes each, %d CPUs, %s/%s.", b.EtcdVersion(), runtime.NumCPU(), runtime.GOOS, runtime.GOARCH)
		b.Table(3, "work | coordd | compared with")
		b.Run("latency", latency)
		b.Run("events", events)
		b.Run("failover", failover)
		b.Run("expiry", expiry)
		b.Run("set", set)
	}}
}

// target is a running cluster of coordd or etcd.
type target struct {
	*runner.B
	sys *system.System
}

// compare prints a row from a new cluster of coordd, and then one of etcd.
func compare(b *runner.B, work string, measure func(target) string) {
	results := []string{"failed", "failed"}
	for i, setup := range []system.Setup{system.Coordd(3), system.Etcd()} {
		b.Part(work+", on "+setup.Name, func(b *runner.B) { results[i] = measure(target{b, setup.Start(b)}) })
		runtime.GC() // keeps this garbage out of the next measurement
	}
	b.Row("%s | %s | etcd: %s", work, results[0], results[1])
}

// A client is one connection, which lasts until the part ends. It is not safe for concurrent use.
type client interface {
	put(key, value string)
	get(key string) // linearizable
	countKeys() int
	// watch starts watching a prefix from now on. next blocks for events and returns their
	// values, with "" for a removal.
	watch(prefix string) (next func() []string)
	// grant creates one lease for each key, with the key attached, as one batch.
	grant(ttl time.Duration, keys []string) (ids []string)
	// renew renews leases as one batch. It fails if the node does, but not for a lease that has expired.
	renew(ids []string) error
}

func (t target) dial(node *system.Node) client {
	if t.sys.Kind == system.KindEtcd {
		return &etcdClient{b: t.B, db: DialEtcd(t.B, node.Addr)}
	}
	return dialCoordd(t.B, node.Addr)
}

// connect opens n connections to the nodes in rotation, and uses each once.
func (t target) connect(n int, nodes ...*system.Node) []client {
	clients := make([]client, n)
	for i := range clients {
		clients[i] = t.dial(nodes[i%len(nodes)])
		clients[i].get("warm-up")
	}
	return clients
}

// connectEvenly spreads connections over the nodes, starting with a follower.
func (t target) connectEvenly(n int) []client {
	nodes := t.sys.ByRole()
	return t.connect(n, nodes[1], nodes[2], nodes[0])
}

// ops makes a load of a request.
func ops(clients []client, request func(c client, n int)) (all []load.Op) {
	for _, c := range clients {
		all = append(all, func(n int) { request(c, n) })
	}
	return all
}

// value encodes a number in valueBytes bytes.
func value(n int64) string { return fmt.Sprintf("%0*d", valueBytes, n) }

func describe(ms stats.Series) string {
	return fmt.Sprintf("p99 %.1f ms (median %.1f, max %.1f)", ms.Percentile(99), ms.Percentile(50), ms.Percentile(100))
}
