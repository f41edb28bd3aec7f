package main

import (
	"fmt"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"coordd/integration/cluster"
)

const (
	watchedPrefix = "service/"
	watchedKeys   = 1000
	drainTimeout  = 2 * time.Minute // for watchers to catch up after the last write
)

// value encodes a number in valueBytes bytes.
func value(n int64) string { return fmt.Sprintf("%0*d", valueBytes, n) }

func watchedKey(i int) string { return watchedPrefix + strconv.Itoa(i%watchedKeys) }

// startWatchers makes each client receive exactly want events. received gets the values of
// each reply, on that watcher's goroutine.
func startWatchers(t cluster.T, clients []client, want int, received func(watcher int, values []string)) (wait func(time.Duration)) {
	next := make([]func() ([]string, error), len(clients))
	for i, c := range clients {
		var err error
		next[i], err = c.watch(watchedPrefix)
		check(t, "starting a watcher", err)
	}
	return background(t, "watching", func() error {
		return parallel(len(clients), func(i int) error {
			for got := 0; got < want; {
				values, err := next[i]()
				if err != nil {
					return err
				}
				if got += len(values); got > want {
					return fmt.Errorf("received %d events, want %d", got, want)
				}
				received(i, values)
			}
			return nil
		})
	})
}

// latency measures the time from sending a write until a watcher has its event.
func (b *benchmark) latency() {
	for _, c := range []struct {
		watchers, writes int
		interval         time.Duration
	}{{1, b.scaled(1000), 5 * time.Millisecond}, {b.scaled(1000), b.scaled(150), 100 * time.Millisecond}} {
		work := fmt.Sprintf("write to watcher latency, %d watching", c.watchers)
		coordd, etcd, ok := compare(b, work, func(t cluster.T, s system) latencies {
			return measureLatency(t, s, c.watchers, c.writes, c.interval)
		})
		if ok {
			row(work, coordd.String(), "etcd: "+etcd.String())
		}
	}
}

func measureLatency(t cluster.T, s system, watchers, writes int, interval time.Duration) latencies {
	warmUp, began := writes/10+1, time.Now()
	took := make([]latencies, watchers)
	wait := startWatchers(t, connectEvenly(t, s, watchers), warmUp+writes, func(i int, values []string) {
		now := time.Since(began)
		for _, v := range values {
			sent, _ := strconv.ParseInt(v, 10, 64)
			took[i] = append(took[i], now-time.Duration(sent))
		}
	})
	writers := connectToLeader(t, s, connections)
	_, err := openLoop(writers, time.Now(), interval, func(i int) bool { return i < warmUp+writes }, func(c client, i int) error {
		return c.put(watchedKey(i), value(int64(time.Since(began))))
	})
	check(t, "writing", err)
	wait(drainTimeout)
	var all latencies
	for _, l := range took {
		all = append(all, l[warmUp:]...)
	}
	slices.Sort(all)
	return all
}

// A rate is a count per second.
type rate float64

func (r rate) String() string { return fmt.Sprintf("%.0f/s", float64(r)) }

// events measures how fast writes reach all watchers.
func (b *benchmark) events() {
	const watchers = 100
	writes, work := b.scaled(20_000), fmt.Sprintf("events delivered to %d watchers", watchers)
	coordd, etcd, ok := compare(b, work, func(t cluster.T, s system) rate {
		wait := startWatchers(t, connectEvenly(t, s, watchers), writes, func(int, []string) {})
		writers := connectToLeader(t, s, connections)
		var taken atomic.Int64
		began := time.Now()
		check(t, "writing", parallel(len(writers), func(i int) error {
			for n := taken.Add(1); n <= int64(writes); n = taken.Add(1) {
				if err := writers[i].put(watchedKey(int(n)), value(n)); err != nil {
					return err
				}
			}
			return nil
		}))
		wait(drainTimeout)
		return rate(float64(watchers*writes) / time.Since(began).Seconds())
	})
	if ok {
		row(work, fmt.Sprintf("%v (%.2f times)", coordd, coordd/etcd), "etcd: "+etcd.String())
	}
}
