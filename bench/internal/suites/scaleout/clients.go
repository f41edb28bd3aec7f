package scaleout

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
)

const keys = load.Keyspace

func randomKey(b *runner.B) string { return load.Key(rand.IntN(b.Size(keys))) }

// fill writes all keys.
func fill(b *runner.B, sys *system.System) {
	const depth = 1000
	db := newClusterClient(b, sys, 1)
	defer db.Close()
	pipeline := db.Pipeline()
	for i := range b.Size(keys) {
		pipeline.Set(b.Context(), load.Key(i), load.Value, 0)
		if pipeline.Len() == depth || i == b.Size(keys)-1 {
			_, err := pipeline.Exec(b.Context())
			b.Check(err)
		}
	}
}

func setPipelineOrder(sys *system.System, value string) {
	for _, n := range sys.Nodes {
		n.Do("CONFIG", "SET", "pipeline-order", value)
	}
}

// result is one turn of a workload.
type result struct {
	perSecond float64
	cpuMicros float64 // of all servers, for one command
	quotaUsed float64 // percent of the sum of all quotas
}

func (w workload) measure(b *runner.B, sys *system.System) result {
	if w.unordered {
		setPipelineOrder(sys, "no")
		defer setPipelineOrder(sys, "yes")
	}
	sys.Await()
	count := clients
	if w.perNode {
		count *= sys.Size
	}
	ops := w.connect(b, sys, count)
	load.Closed(b, ops, load.For(b.Turn/2)) // warm-up
	began, before := time.Now(), sys.CPUMicros()
	s := load.Closed(b, ops, load.For(b.Turn))
	usedMicros := sys.CPUMicros() - before
	quotaMicros := coresEach * float64(sys.Size) * float64(time.Since(began).Microseconds())
	return result{
		perSecond: s.PerSecond * float64(w.depth),
		cpuMicros: usedMicros / float64(s.Operations*w.depth),
		quotaUsed: 100 * usedMicros / quotaMicros,
	}
}

// connect returns clients whose operation is one pipeline. Their connections end with the part.
func (w workload) connect(b *runner.B, sys *system.System, count int) []load.Op {
	switch w.kind {
	case clusterClient:
		return w.clusterClients(b, sys, count)
	case packageClient:
		return w.packageClients(b, sys, count)
	}
	return w.plainClients(b, sys, count)
}

// newClusterClient returns a client whose pools have a connection for each of its callers.
func newClusterClient(b *runner.B, sys *system.System, callers int) *redis.ClusterClient {
	db := redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: sys.Nodes[0].Addrs(), PoolSize: callers, ReadTimeout: cluster.OpTimeout, ClusterStateReloadInterval: time.Second,
	})
	b.Check(db.Ping(b.Context()).Err())
	return db
}

func (w workload) clusterClients(b *runner.B, sys *system.System, count int) []load.Op {
	db := newClusterClient(b, sys, count)
	b.Cleanup(func() { db.Close() })
	return slices.Repeat([]load.Op{w.goRedisOp(b, db)}, count)
}

func (w workload) packageClients(b *runner.B, sys *system.System, count int) []load.Op {
	var perNode []load.Op
	for _, n := range sys.Nodes {
		db, err := client.Dial(b.Context(), n.Addrs(), client.DialConfig{})
		b.Check(err)
		b.Cleanup(func() { db.Close() })
		perNode = append(perNode, w.goRedisOp(b, db))
	}
	ops := make([]load.Op, count)
	for i := range ops {
		ops[i] = perNode[i%len(perNode)]
	}
	return ops
}

func (w workload) goRedisOp(b *runner.B, db redis.Cmdable) load.Op {
	send := func(to redis.Cmdable) redis.Cmder {
		if w.command == "GET" {
			return to.Get(b.Context(), randomKey(b))
		}
		return to.Set(b.Context(), randomKey(b), load.Value, 0)
	}
	if w.depth == 1 {
		return func(int) { b.Check(send(db).Err()) }
	}
	return func(int) {
		pipeline := db.Pipeline()
		for range w.depth {
			send(pipeline)
		}
		_, err := pipeline.Exec(b.Context())
		b.Check(err)
	}
}

func (w workload) plainClients(b *runner.B, sys *system.System, count int) []load.Op {
	work := load.Pipeline(w.depth, func(_, _ int) []string {
		if w.command == "GET" {
			return []string{"GET", randomKey(b)}
		}
		return []string{"SET", randomKey(b), load.Value}
	})
	ops := make([]load.Op, count)
	for i := range ops {
		ops[i] = work.Open(load.Dial(b, sys.Nodes[i%len(sys.Nodes)].Addr), i)
	}
	return ops
}
