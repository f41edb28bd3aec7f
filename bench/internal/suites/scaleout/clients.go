package scaleout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
	"coordd/client"
	"coordd/ring"
)

const keys = load.Keyspace

// shard is a node and the keys that its clients use.
type shard struct {
	addr string
	keys []string
}

// shardsOf asks for the keys that each node leads, as a Cluster client does.
func shardsOf(b *runner.B, sys *system.System) (shards []shard) {
	var owners [ring.Slots]int
	for _, r := range sys.Nodes[0].Do("CLUSTER", "SLOTS").Elems {
		addr := fmt.Sprint("127.0.0.1:", r.Elems[2].Elems[1].Int)
		i := slices.IndexFunc(shards, func(s shard) bool { return s.addr == addr })
		if i < 0 {
			i, shards = len(shards), append(shards, shard{addr: addr})
		}
		for slot := r.Elems[0].Int; slot <= r.Elems[1].Int; slot++ {
			owners[slot] = i
		}
	}
	for i := range b.Size(keys) {
		key := load.Key(i)
		s := &shards[owners[ring.SlotOf(key)]]
		s.keys = append(s.keys, key)
	}
	return shards
}

// String returns the cells for the load, the clients and the work.
func (w workload) String() string {
	work := w.command
	if w.depth > 1 {
		work += fmt.Sprint(" -P ", w.depth)
	}
	if w.unordered {
		work += ", `pipeline-order no`"
	} else if w.kind == plainClient && w.depth > 1 {
		work += ", in order"
	}
	scope := "in all"
	if w.perNode {
		scope = "for each node"
	}
	return fmt.Sprintf("%d %s | %s | %s", clients, scope, w.kind, work)
}

func setPipelineOrder(sys *system.System, value string) {
	for _, n := range sys.Nodes {
		n.Do("CONFIG", "SET", "pipeline-order", value)
	}
}

// result is one turn of a workload. quotaUsed is a fraction of the sum of all quotas.
type result struct{ perSecond, quotaUsed float64 }

func (w workload) measure(b *runner.B, sys *system.System) result {
	if w.unordered {
		setPipelineOrder(sys, "no")
		defer setPipelineOrder(sys, "yes")
	}
	sys.Await()
	connections := clients
	if w.perNode {
		connections *= sys.Size
	}
	var run func(time.Duration) load.Sample
	if w.kind.isPackage() {
		ops, closeAll := w.packageClients(b, sys, connections)
		defer closeAll()
		run = func(length time.Duration) load.Sample { return load.Closed(b, ops, load.For(length)) }
	} else {
		addrs, work := w.pipelines(b, sys)
		run = func(length time.Duration) load.Sample { return work.Run(b, addrs, connections, load.For(length)) }
	}
	run(b.Turn / 2) // warm-up
	began, before := time.Now(), sys.CPUMicros()
	s := run(b.Turn)
	quotaMicros := coresEach * float64(sys.Size) * float64(time.Since(began).Microseconds())
	return result{s.PerSecond, (sys.CPUMicros() - before) / quotaMicros}
}

func (w workload) packageClients(b *runner.B, sys *system.System, count int) (ops []load.Op, closeAll func()) {
	var dbs []*client.Client
	for _, n := range sys.Nodes {
		db, err := client.Dial(b.Context(), n.Addrs(), client.DialConfig{})
		b.Check(err)
		dbs = append(dbs, db)
	}
	for i := range count {
		db := dbs[i%len(dbs)]
		ops = append(ops, func(int) {
			if key := load.Key(rand.IntN(b.Size(keys))); w.command == "GET" {
				b.Check(db.Get(b.Context(), key).Err())
			} else {
				b.Check(db.Set(b.Context(), key, load.Value, 0).Err())
			}
		})
	}
	return ops, func() {
		for _, db := range dbs {
			db.Close()
		}
	}
}

func (w workload) pipelines(b *runner.B, sys *system.System) (addrs []string, work load.Work) {
	shards := shardsOf(b, sys)
	if w.kind == plainClient {
		var all []string
		for _, s := range shards {
			all = append(all, s.keys...)
		}
		shards = nil
		for _, n := range sys.Nodes {
			shards = append(shards, shard{n.Addr, all})
		}
	}
	for _, s := range shards {
		addrs = append(addrs, s.addr)
	}
	return addrs, load.Pipeline(w.depth, func(i, _ int) []string {
		own := shards[i%len(shards)].keys
		if w.command == "GET" {
			return []string{"GET", own[rand.IntN(len(own))]}
		}
		return []string{"SET", own[rand.IntN(len(own))], load.Value}
	})
}
