// Package reshard measures placement and online resharding, beside Redis Cluster.
package reshard

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
	"coordd/internal/testing/testrig/cluster"
	"coordd/internal/testing/testrig/goredis"
)

type benchmark struct {
	*runner.B
	data cluster.Dataset
}

// Suite returns the benchmark.
func Suite() runner.Suite {
	return runner.Suite{Name: "reshard", About: "placement and resharding, beside Redis Cluster", Turn: 10 * time.Second, Run: func(b *runner.B) {
		logging.Disable()
		data := cluster.Dataset{Prefix: "account", Keys: b.Size(1_000_000)}
		b.Table(2, fmt.Sprintf("%d keys | result", data.Keys))
		for _, part := range []struct {
			name    string
			measure func(benchmark)
		}{
			{"resize", benchmark.resize}, {"capacity", benchmark.capacity}, {"move", benchmark.move},
			{"large-slot", benchmark.largeSlot}, {"leases", benchmark.leases}, {"redis", benchmark.redis},
		} {
			b.Run(part.name, func(b *runner.B) { part.measure(benchmark{b, data}) })
		}
	}}
}

// resize grows a single node into a sharded cluster and shrinks it, under load.
func (b benchmark) resize() {
	c := system.Coordd(1).Start(b.B).Cluster
	addr := c.Nodes[0].Addr
	b.data.Write(b, addr)
	var counters []*counter
	var writers []load.Op
	for kind, client := range goredis.EachKind(b, addr) {
		for i := range 2 {
			writer := &counter{b: b.B, client: client, prefix: fmt.Sprint("counter:", kind, ":", i)}
			writer.increment(0) // connects before the resize
			counters = append(counters, writer)
			writers = append(writers, writer.increment)
		}
	}
	load.Closed(b.B, writers, load.While(b.B, func() {
		for _, to := range []cluster.Layout{{Nodes: 6, Groups: 6, Replicas: 3}, {Nodes: 3, Groups: 2, Replicas: 3}} {
			began, from := time.Now(), len(c.Nodes)
			c.Resize(b, to)
			b.Row("resize from %d to %d nodes with %d groups | %.1f s", from, to.Nodes, to.Groups, time.Since(began).Seconds())
		}
	}))
	writes := 0
	for _, writer := range counters {
		for key := range writer.values {
			writer.add(key, 0)
		}
		writes += writer.writes
	}
	b.Row("plain, Sentinel and Cluster clients meanwhile | %d writes, none failed, lost or doubled", writes)
	b.data.Verify(b, addr)
}

// A counter is the only writer of its keys. An error or an unexpected value ends the benchmark.
type counter struct {
	b      *runner.B
	client redis.Cmdable
	prefix string
	values [64]int64
	writes int
}

func (c *counter) increment(int) {
	c.add(c.writes%len(c.values), 1)
	c.writes++
	time.Sleep(2 * time.Millisecond)
}

func (c *counter) add(key int, delta int64) {
	got, err := c.client.IncrBy(c.b.Context(), fmt.Sprint(c.prefix, ":", key), delta).Result()
	c.values[key] += delta
	if err != nil || got != c.values[key] {
		c.b.Fatalf("%s:%d is %d (%v), want %d", c.prefix, key, got, err, c.values[key])
	}
}

func selectKeys(d cluster.Dataset, keep func(key string) bool) (indexes []int) {
	for i := range d.Keys {
		if keep(d.Key(i)) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

// writers overwrite random keys of those that keep selects.
func (b benchmark) writers(n int, client redis.Cmdable, data cluster.Dataset, keep func(key string) bool) []load.Op {
	keys := selectKeys(data, keep)
	return slices.Repeat([]load.Op{func(int) {
		i := keys[rand.IntN(len(keys))]
		b.Check(client.Set(b.Context(), data.Key(i), data.Value(i), 0).Err())
	}}, n)
}

// waitSnapshots keeps the snapshots that follow a bulk write out of the next measurement.
func waitSnapshots(sys *system.System) {
	for _, n := range sys.Nodes {
		n.Do("SAVE")
	}
}
