package load

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/testing/testrig/cluster"
	"coordd/internal/testing/testrig/goredis"
)

const (
	writersPerClient = 2
	keysPerWriter    = 64
	writeInterval    = 2 * time.Millisecond
)

// CounterWriters increments keys through a plain, a Sentinel and a Cluster client. Each key has
// one writer, which therefore knows what every INCR must return.
type CounterWriters struct {
	workload *Workload
	writers  []*counterWriter
}

// CounterTotals sums up what the writers saw.
type CounterTotals struct {
	Writes, Errors, Lost, Doubled int64
	Err                           error // the first error of each writer

	// Interrupted is the part of Errors for which go-redis closed the connection itself. It
	// does that to commands in flight whenever Sentinel announces a new master.
	Interrupted int64
}

type counterWriter struct {
	CounterTotals
	name     string
	client   redis.Cmdable
	counters [keysPerWriter]struct{ value, inDoubt int64 }
}

// StartCounters starts the writers on new keys with a prefix. Each has written once when it returns.
func StartCounters(t cluster.T, addr, prefix string) *CounterWriters {
	clients := goredis.EachKind(t, addr)
	c := &CounterWriters{workload: StartEmpty(t, 0, addr)}
	for kind, client := range clients {
		for i := range writersPerClient {
			w := &counterWriter{name: fmt.Sprintf("%s:%s:%d", prefix, kind, i), client: client}
			c.writers = append(c.writers, w)
			w.add(0, 1)
			key := 0
			c.workload.repeat(func() {
				key++
				w.add(key%keysPerWriter, 1)
				time.Sleep(writeInterval)
			}, func() {})
		}
	}
	return c
}

// Stop ends the writes and checks the final value of every counter at the node addr.
func (c *CounterWriters) Stop(addr string) (sum CounterTotals) {
	c.workload.Halt()
	client := goredis.Plain(addr)
	defer client.Close()
	var checking sync.WaitGroup
	for _, w := range c.writers {
		w.client = client
		checking.Go(func() {
			for key := range keysPerWriter {
				w.add(key, 0)
			}
		})
	}
	checking.Wait()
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

func (w *counterWriter) add(key int, delta int64) {
	counter := &w.counters[key]
	got, err := w.client.IncrBy(context.Background(), fmt.Sprint(w.name, ":", key), delta).Result()
	if err != nil {
		counter.inDoubt += delta // it may still be applied, once
		if errors.Is(err, net.ErrClosed) || errors.Is(err, redis.ErrClosed) {
			w.Interrupted++
		}
		w.Errors++
		if w.Err == nil {
			w.Err = fmt.Errorf("%s: %w", w.name, err)
		}
		return
	}
	extra := got - counter.value - delta
	w.Writes += delta
	w.Lost += max(0, -extra)
	w.Doubled += max(0, extra-counter.inDoubt)
	counter.value = got
	counter.inDoubt = max(0, counter.inDoubt-max(0, extra))
}
