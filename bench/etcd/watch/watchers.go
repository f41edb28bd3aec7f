package watch

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	watchedPrefix = "service/"
	watchedKeys   = 1000
	drainTimeout  = 2 * time.Minute // for watchers to catch up after the last write
)

func watchedKey(i int) string { return watchedPrefix + strconv.Itoa(i%watchedKeys) }

// startWatchers makes each client receive exactly want events. received gets the values of
// each reply, on that watcher's goroutine.
func (t target) startWatchers(clients []client, want int, received func(watcher int, values []string)) (drain func()) {
	next := make([]func() []string, len(clients))
	for i, c := range clients {
		next[i] = c.watch(watchedPrefix)
	}
	wait := t.Go(func() {
		t.Parallel(len(clients), func(i int) {
			for got := 0; got < want; {
				values := next[i]()
				if got += len(values); got > want {
					t.Fatalf("received %d events, want %d", got, want)
				}
				received(i, values)
			}
		})
	})
	return func() {
		defer time.AfterFunc(drainTimeout, func() { t.Fatalf("the watchers still lack events after %v", drainTimeout) }).Stop()
		wait()
	}
}

// latency measures the time from sending a write until a watcher has its event.
func latency(b *runner.B) {
	for _, c := range []struct {
		watchers, writes int
		interval         time.Duration
	}{{1, b.Size(1000), 5 * time.Millisecond}, {b.Size(1000), b.Size(150), 100 * time.Millisecond}} {
		compare(b, fmt.Sprintf("write to watcher latency, %d watching", c.watchers), func(t target) string {
			warmUp, began, took := c.writes/10+1, time.Now(), make([]stats.Series, c.watchers)
			drain := t.startWatchers(t.connectEvenly(c.watchers), warmUp+c.writes, func(i int, values []string) {
				now := time.Since(began)
				for _, v := range values {
					sent, _ := strconv.ParseInt(v, 10, 64) // see below
					took[i] = append(took[i], stats.Millis(now-time.Duration(sent)))
				}
			})
			writers := ops(t.connect(connections, t.sys.Leader()), func(c client, n int) { c.put(watchedKey(n), value(int64(time.Since(began)))) })
			load.Open(t.B, writers, load.Every(time.Now(), c.interval), load.Count(warmUp+c.writes))
			drain()
			for i := range took {
				took[i] = took[i][warmUp:]
			}
			return describe(slices.Concat(took...))
		})
	}
}

// events measures how fast writes reach all watchers.
func events(b *runner.B) {
	const watchers = 100
	writes, coorddRate := b.Size(20_000), math.NaN()
	compare(b, fmt.Sprintf("events delivered to %d watchers", watchers), func(t target) string {
		drain := t.startWatchers(t.connectEvenly(watchers), writes, func(int, []string) {})
		writers := ops(t.connect(connections, t.sys.Leader()), func(c client, n int) { c.put(watchedKey(n), value(int64(n))) })
		began := time.Now()
		load.Closed(t.B, writers, load.Count(writes))
		drain()
		rate := float64(watchers*writes) / time.Since(began).Seconds()
		if t.sys.Kind == system.KindEtcd {
			return fmt.Sprintf("%.0f/s (coordd has %.2f times as many)", rate, coorddRate/rate)
		}
		coorddRate = rate
		return fmt.Sprintf("%.0f/s", rate)
	})
}
