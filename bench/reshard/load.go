package main

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/integration/cluster"
	"coordd/integration/traffic"
)

// writeLoad overwrites random keys in closed loops.
type writeLoad struct {
	client  redis.Cmdable
	writers int
	data    traffic.Dataset
	keys    []int // indexes into data
}

// latencies are sorted and not empty.
type latencies []time.Duration

func (l latencies) millis(percentile int) float64 {
	return l[(len(l)-1)*percentile/100].Seconds() * 1000
}

// during writes for as long as f runs.
func (w writeLoad) during(t cluster.T, f func()) latencies {
	var (
		done    atomic.Bool
		running sync.WaitGroup
	)
	samples := make([]latencies, w.writers)
	for writer := range samples {
		running.Go(func() {
			for more := true; more; more = !done.Load() {
				i, began := w.keys[rand.IntN(len(w.keys))], time.Now()
				err := w.client.Set(context.Background(), w.data.Key(i), w.data.Value(i), 0).Err()
				samples[writer] = append(samples[writer], time.Since(began))
				if err != nil {
					t.Errorf("SET: %v", err)
					return
				}
			}
		})
	}
	f()
	done.Store(true)
	running.Wait()
	return slices.Sorted(slices.Values(slices.Concat(samples...)))
}

func selectKeys(d traffic.Dataset, keep func(key string) bool) (indexes []int) {
	for i := range d.Keys {
		if keep(d.Key(i)) {
			indexes = append(indexes, i)
		}
	}
	return indexes
}

func (b *benchmark) waitWindow() { time.Sleep(b.window) }

// waitSnapshots keeps the snapshots that follow a bulk write out of the next measurement.
func waitSnapshots(t cluster.T, c *cluster.Cluster) {
	for _, n := range c.Nodes {
		n.Do(t, "SAVE")
	}
}
