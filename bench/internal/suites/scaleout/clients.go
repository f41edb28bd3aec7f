package scaleout

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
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
	kind, work := "Cluster", w.command
	if w.plain {
		kind = "plain"
	}
	if w.depth > 1 {
		work += fmt.Sprint(" -P ", w.depth)
	}
	if w.unordered {
		work += ", `pipeline-order no`"
	} else if w.plain && w.depth > 1 {
		work += ", in order"
	}
	scope := "in all"
	if w.perNode {
		scope = "for each node"
	}
	return fmt.Sprintf("%d %s | %s | %s", clients, scope, kind, work)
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
	shards := shardsOf(b, sys)
	if w.plain {
		var all []string
		for _, s := range shards {
			all = append(all, s.keys...)
		}
		shards = nil
		for _, n := range sys.Nodes {
			shards = append(shards, shard{n.Addr, all})
		}
	}
	var addrs []string
	for _, s := range shards {
		addrs = append(addrs, s.addr)
	}
	work := load.Pipeline(w.depth, func(client, _ int) []string {
		own := shards[client%len(shards)].keys
		if w.command == "GET" {
			return []string{"GET", own[rand.IntN(len(own))]}
		}
		return []string{"SET", own[rand.IntN(len(own))], load.Value}
	})
	connections := clients
	if w.perNode {
		connections *= sys.Size
	}
	work.Run(b, addrs, connections, load.For(b.Turn/8))
	began, before := time.Now(), sys.CPUMicros()
	s := work.Run(b, addrs, connections, load.For(b.Turn))
	quotaMicros := coresEach * float64(sys.Size) * float64(time.Since(began).Microseconds())
	return result{s.PerSecond, (sys.CPUMicros() - before) / quotaMicros}
}
