package costs

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
	"coordd/resp"
)

const (
	batchSize    = 100
	valueBytes   = 500
	zipfExponent = 0.99
)

const cacheMethod = `A follower of three nodes and one Redis get the same %d cache-aside requests. They follow a Zipf distribution
(exponent %g) over %d keys, and the first half is warm-up.`

// Cache returns the benchmark of hit rates on a Zipf workload, with the same number of resident keys.
// coordd is three nodes, used through a follower.
func Cache() runner.Suite {
	return runner.Suite{Name: "cache", About: "hit rates of the eviction policies, beside Redis",
		Page: runner.CostsPage, Run: hitRates}
}

func hitRates(b *runner.B) {
	follower, redis := system.Coordd(3).Start(b).ByRole()[1], system.RedisInMemory().Start(b).Nodes[0]
	keys, resident := 200_000, 20_000 // the limit must be well above an empty server's memory, also with -short
	requests := b.Size(600_000)
	b.Section("Cache hit rate", b.RedisVersion(b.Redis))
	b.Text(cacheMethod, requests, zipfExponent, keys)
	b.Table(1, "policy | coordd hit rate | Redis hit rate | coordd keys | Redis keys")
	for _, policy := range []string{"allkeys-lru", "allkeys-lfu", "allkeys-random"} {
		b.Run(policy, func(b *runner.B) {
			ours, theirs := newCache(b, follower, policy, resident), newCache(b, redis, policy, resident)
			requestZipf(keys, requests/batchSize, ours, theirs)
			b.Row("%s | %.1f%% | %.1f%% | %d | %d", policy, ours.hitRate(), theirs.hitRate(), ours.resident/ours.batches, theirs.resident/theirs.batches)
		})
	}
}

// requestZipf sends the same requests to all caches in lockstep, since LRU clocks make the hit rate
// depend on the request rate. The first half is warm-up.
func requestZipf(distinctKeys, batches int, caches ...*cache) {
	cumulative, total := make([]float64, distinctKeys), 0.0 // rand.Zipf needs an exponent above 1
	for i := range cumulative {
		total += math.Pow(float64(i+1), -zipfExponent)
		cumulative[i] = total
	}
	random, keys := rand.New(rand.NewPCG(1, 1)), make([]string, batchSize)
	for batch := range batches {
		for i := range keys {
			rank, _ := slices.BinarySearch(cumulative, random.Float64()*total)
			keys[i] = keyName(rank)
		}
		for _, c := range caches {
			c.request(keys, batch >= batches/2)
		}
	}
}

func keyName(rank int) string { return fmt.Sprintf("key:%09d", rank) }

func setValue(key string) []string {
	return []string{"SET", key, strings.Repeat("v", valueBytes), "EX", "3600"}
}

// cache is a connection and its totals over the measured batches.
type cache struct {
	*load.Conn
	batches, hits, resident int
}

// newCache empties a server, and sets maxmemory to what so many keys use.
func newCache(b *runner.B, node *system.Node, policy string, resident int) *cache {
	c := &cache{Conn: load.Dial(b, node.Addr)}
	configure := func(limit float64) {
		c.Do("FLUSHALL")
		c.Do("CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", fmt.Sprintf("%.0f", limit))
	}
	configure(0)
	for first := 0; first < resident; first += batchSize {
		keys := make([]string, batchSize)
		for i := range keys {
			keys[i] = keyName(first + i)
		}
		c.request(keys, false)
	}
	c.Do("DBSIZE") // waits for the follower to catch up
	configure(node.Gauge("memory", "used_memory"))
	return c
}

func (c *cache) hitRate() float64 { return 100 * float64(c.hits) / float64(c.batches*batchSize) }

// request reads keys and stores those that are missing.
func (c *cache) request(keys []string, measured bool) {
	c.Send(append([]string{"MGET"}, keys...), []string{"DBSIZE"})
	values, size := c.Receive().Elems, c.Receive().Int
	var misses [][]string
	for i, value := range values {
		if value.Kind == resp.NullKind {
			misses = append(misses, setValue(keys[i]))
		}
	}
	c.Exchange(misses...)
	if measured {
		c.batches++
		c.hits += len(keys) - len(misses)
		c.resident += int(size)
	}
}
