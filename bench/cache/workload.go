package main

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
)

const (
	batchSize  = 100
	valueBytes = 500
)

type workload struct {
	keys, resident, requests int
	exponent                 float64
}

// run sends the same requests to all caches in lockstep, since LRU clocks make the hit rate
// depend on the request rate.
func (w workload) run(ctx context.Context, caches ...*cache) error {
	cumulative, total := make([]float64, w.keys), 0.0 // rand.Zipf needs an exponent above 1
	for i := range cumulative {
		total += math.Pow(float64(i+1), -w.exponent)
		cumulative[i] = total
	}
	random, keys := rand.New(rand.NewPCG(1, 1)), make([]string, batchSize)
	for batch, batches := 0, w.requests/batchSize; batch < batches; batch++ {
		for i := range keys {
			rank, _ := slices.BinarySearch(cumulative, random.Float64()*total)
			keys[i] = keyName(rank)
		}
		for _, c := range caches {
			if err := c.request(ctx, keys, batch >= batches/2); err != nil {
				return err
			}
		}
	}
	return nil
}

func keyName(rank int) string { return fmt.Sprintf("key:%09d", rank) }

// cache is a server and its totals over the measured batches.
type cache struct {
	db                      *redis.Client
	batches, hits, resident int64
}

func (c *cache) hitRate() float64 { return 100 * float64(c.hits) / float64(c.batches*batchSize) }

// request reads keys and stores those that are missing.
func (c *cache) request(ctx context.Context, keys []string, measured bool) error {
	p := c.db.Pipeline()
	values, size := p.MGet(ctx, keys...), p.DBSize(ctx)
	if _, err := p.Exec(ctx); err != nil {
		return err
	}
	for i, value := range values.Val() {
		if value == nil {
			p.Set(ctx, keys[i], strings.Repeat("v", valueBytes), time.Hour)
		}
	}
	if measured {
		c.batches++
		c.hits += int64(len(keys) - p.Len())
		c.resident += size.Val()
	}
	_, err := p.Exec(ctx)
	return err
}

// reset empties the cache and sets maxmemory to what the given number of keys use.
func (c *cache) reset(ctx context.Context, policy string, resident int) error {
	if err := c.configure(ctx, policy, 0); err != nil {
		return err
	}
	keys := make([]string, resident)
	for i := range keys {
		keys[i] = keyName(i)
	}
	for batch := range slices.Chunk(keys, batchSize) {
		if err := c.request(ctx, batch, false); err != nil {
			return err
		}
	}
	if err := c.db.DBSize(ctx).Err(); err != nil { // waits for the follower to catch up
		return err
	}
	used, err := strconv.Atoi(c.db.InfoMap(ctx, "memory").Item("Memory", "used_memory"))
	if err != nil {
		return fmt.Errorf("used_memory: %w", err)
	}
	return c.configure(ctx, policy, used)
}

func (c *cache) configure(ctx context.Context, policy string, limit int) error {
	if err := c.db.FlushAll(ctx).Err(); err != nil {
		return err
	}
	return c.db.Do(ctx, "CONFIG", "SET", "maxmemory-policy", policy, "maxmemory", limit).Err()
}
