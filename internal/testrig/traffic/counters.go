// Package traffic drives a cluster through go-redis and detects lost or doubled writes.
package traffic

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testrig/cluster"
)

const (
	writersPerClient = 2
	keysPerWriter    = 64
	writeInterval    = 2 * time.Millisecond
)

// Plain returns a client of one node. Like the other clients here it never resends a
// command, so every failure shows.
func Plain(addr string) *redis.Client {
	return redis.NewClient(&redis.Options{Addr: addr, MaxRetries: -1, ReadTimeout: cluster.OpTimeout})
}

// Cluster returns a Redis Cluster client.
func Cluster(addr string) *redis.ClusterClient {
	return redis.NewClusterClient(&redis.ClusterOptions{
		Addrs: []string{addr}, MaxRedirects: -1, ReadTimeout: cluster.OpTimeout, ClusterStateReloadInterval: time.Second,
	})
}

func sentinel(addr string) *redis.Client {
	return redis.NewFailoverClient(&redis.FailoverOptions{
		MasterName: "mymaster", SentinelAddrs: []string{addr}, MaxRetries: -1, ReadTimeout: cluster.OpTimeout,
	})
}

// Counters increments keys through a plain, a Sentinel and a Cluster client. Each key has
// one writer, which therefore knows what every INCR must return.
type Counters struct {
	stopped atomic.Bool
	running sync.WaitGroup
	writers []*writer
}

// Result sums up what the writers saw.
type Result struct {
	Writes, Errors, Lost, Doubled int64
	Err                           error // the first error of each writer

	// Interrupted is the part of Errors for which go-redis closed the connection itself. It
	// does that to commands in flight whenever Sentinel announces a new master.
	Interrupted int64
}

type writer struct {
	Result
	name     string
	client   redis.Cmdable
	counters [keysPerWriter]struct{ value, inDoubt int64 }
}

// StartCounters starts the writers on new keys with a prefix. Each has written once when it returns.
func StartCounters(t cluster.T, addr, prefix string) *Counters {
	c := &Counters{}
	for kind, client := range map[string]redis.UniversalClient{"plain": Plain(addr), "sentinel": sentinel(addr), "cluster": Cluster(addr)} {
		t.Cleanup(func() {
			c.stopped.Store(true)
			client.Close()
		})
		for i := range writersPerClient {
			w := &writer{name: fmt.Sprintf("%s:%s:%d", prefix, kind, i), client: client}
			c.writers = append(c.writers, w)
			w.add(0, 1)
			c.running.Go(func() {
				for key := 1; !c.stopped.Load(); key++ {
					w.add(key%keysPerWriter, 1)
					time.Sleep(writeInterval)
				}
			})
		}
	}
	return c
}

// Stop ends the writes and checks the final value of every counter at the node addr.
func (c *Counters) Stop(addr string) (sum Result) {
	c.stopped.Store(true)
	c.running.Wait()
	client := Plain(addr)
	defer client.Close()
	for _, w := range c.writers {
		w.client = client
		c.running.Go(func() {
			for key := range keysPerWriter {
				w.add(key, 0)
			}
		})
	}
	c.running.Wait()
	for _, w := range c.writers {
		sum.Writes += w.Writes
		sum.Errors += w.Errors
		sum.Lost += w.Lost
		sum.Doubled += w.Doubled
		sum.Interrupted += w.Interrupted
		sum.Err = errors.Join(sum.Err, w.Err)
	}
	return sum
}

func (w *writer) add(key int, delta int64) {
	counter := &w.counters[key]
	got, err := w.client.IncrBy(context.Background(), fmt.Sprint(w.name, ":", key), delta).Result()
	if err != nil {
		counter.inDoubt += delta // it may still be applied, once
		if errors.Is(err, net.ErrClosed) || errors.Is(err, redis.ErrClosed) {
			w.Interrupted++
		}
		if w.Errors++; w.Err == nil {
			w.Err = fmt.Errorf("%s: %w", w.name, err)
		}
		return
	}
	extra := got - counter.value - delta
	w.Writes += delta
	w.Lost += max(0, -extra)
	w.Doubled += max(0, extra-counter.inDoubt)
	counter.value, counter.inDoubt = got, max(0, counter.inDoubt-max(0, extra))
}
