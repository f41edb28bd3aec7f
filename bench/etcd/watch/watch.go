// Package watch measures coordd's leases and change feed beside etcd's, on three nodes each.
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

const method = `Each measurement starts a new three-node cluster, and only one is under load at a time. Both systems have default settings. One
program drives both, through go-redis and etcd's clientv3, with 64-byte values. Writers and lease holders use 50 connections to
the leader. Watchers are spread evenly over the nodes, starting with a follower, and each has its own connection; etcd could also
carry many on one. A coordd watcher repeats CHANGES PREFIX with BLOCK. A measurement fails unless every watcher gets all events.

- **Latency** runs from sending a write until a watcher has it: 1,000 writes at 200/s to one watcher, and 150 at 10/s to 1,000
  watchers of one prefix, after a warm-up. With one watcher, a single pause of the machine can decide the p99.
- **Events:** 20,000 writes in a closed loop. The time runs from the first write to the last delivery, so slow writes lower the rate.
- **Failover:** each lease has one key. Renewals are spread evenly, 16,667/s on schedule, in pipelines to coordd and on keep-alive
  streams to etcd. The leader is killed 3 s after the last grant, and keys are counted 20 s later.
- **Expiry** runs from the common deadline until a watcher has seen every key removed, beside 5,000 leases that stay. It fails after
  two minutes, or if a request is refused. etcd's TTLs are rounded down to whole seconds. Meanwhile, for at least 1 s, an open loop
  sends 500 reads/s and 500 writes/s to all nodes, and counts latency from the scheduled time.
- **SET** of 100,000 random keys uses bare connections. Clusters with and without watchers take turns of %s, and rates are
  medians of %s. Each watcher is blocked on its own key or prefix. The open file limit must be above 10,000.`

// Suite returns the benchmark. -rounds and -turn apply to the SET rows.
func Suite() runner.Suite {
	return runner.Suite{Name: "watch", About: "leases and CHANGES, beside etcd", Page: runner.ResultsPage,
		Rounds: 10, Turn: 600 * time.Millisecond, Run: run}
}

func run(b *runner.B) {
	logging.Disable()
	b.Section("Leases and watches", b.EtcdVersion())
	b.Text(method, b.Turn, runner.Count(b.Rule.Min, "round"))
	b.Table(3, "work | coordd | compared with")
	b.Run("latency", latency)
	b.Run("events", events)
	b.Run("failover", failover)
	b.Run("expiry", expiry)
	b.Run("set", set)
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
