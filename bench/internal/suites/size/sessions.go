package size

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	requestsPerSecond = 2000
	writeEvery        = 5 // requests
	sessionBytes      = 100
	steadySpan        = 20 * time.Second
	megabyte          = 1 << 20
)

func setSession(i int) []string {
	return []string{"SET", load.Key(i), strings.Repeat("s", sessionBytes), "EX", "86400"}
}

func sessions(b *runner.B, setups []system.Setup) {
	b.Section("Sessions under load", b.RedisVersion(b.Redis))
	b.Text("One node holds strings of %d bytes with TTLs, and gets %d requests a second at random times, every fifth a SET and the others GETs. "+
		"CPU time and the bytes that reach the disk are those of the first %v, for each request. The load goes on through a forced snapshot or AOF rewrite, "+
		"and then a forced GC. Peak memory and GET's latency cover all of it; the phases are those three. The restart follows `kill -9`. "+
		"Redis and Valkey have `appendfsync always`, and their peak leaves out the child process of the rewrite.",
		sessionBytes, requestsPerSecond, b.Span(steadySpan))
	b.Table(2, "keys | system | RSS at rest, MB | peak, MB | CPU, us | bytes written | snapshot, MB | p99, ms | p99.9, ms | slowest by phase, ms | restart, s")
	for _, keys := range []int{b.Size(400_000), b.Size(4_000_000)} {
		for _, setup := range setups {
			b.Part(fmt.Sprint(setup.Name, ", ", keys, " keys"), func(b *runner.B) { measureSessions(b, setup, keys) })
		}
	}
}

func measureSessions(b *runner.B, setup system.Setup, keys int) {
	node := setup.Start(b).Nodes[0]
	load.Fill(b, node.Addr, keys, setSession)
	save := func() {
		node.AwaitSaved()
		if setup.Kind == system.KindCoordd {
			node.Do("SAVE")
		} else {
			node.Do("BGREWRITEAOF")
		}
		node.AwaitSaved()
	}
	save()
	rest := purged(node) / megabyte
	node.ResetPeak()

	traffic := newTraffic(b, node, keys)
	cpu, written := node.CPUMicros(), node.WrittenBytes()
	requests := float64(traffic.run(load.For(b.Span(steadySpan))))
	cpu, written = (node.CPUMicros()-cpu)/requests, (node.WrittenBytes()-written)/requests
	steady := traffic.slowestSince(0)
	before, began, from := node.WrittenBytes(), time.Now(), len(traffic.reads)
	traffic.run(load.While(b, save))
	snapshot := node.WrittenBytes() - before - written*requestsPerSecond*time.Since(began).Seconds()
	saving, from := traffic.slowestSince(from), len(traffic.reads)
	traffic.run(load.While(b, func() { node.Do("MEMORY", "PURGE") }))
	collecting := traffic.slowestSince(from)
	peak := node.PeakMB()

	began = time.Now()
	node.Restart()
	node.AwaitKeys(keys)
	b.Row("%d | %s | %.0f | %.0f | %.0f | %.0f | %.0f | %s | %.0f, %.0f, %.0f | %.1f", keys, setup.Name, rest, peak, cpu, written, snapshot/megabyte,
		traffic.reads.Percentiles("%.1f", " | ", 99, 99.9), steady, saving, collecting, time.Since(began).Seconds())
}

// traffic is an open loop of reads and writes.
type traffic struct {
	b       *runner.B
	clients []load.Op

	mu    sync.Mutex // guards all below
	due   map[int]time.Time
	reads stats.Series // ms from the time at which each was due
}

func newTraffic(b *runner.B, node *system.Node, keys int) *traffic {
	t := &traffic{b: b, due: map[int]time.Time{}}
	for range load.Clients {
		c := load.Dial(b, node.Addr)
		t.clients = append(t.clients, func(n int) {
			if n%writeEvery == 0 {
				c.Exchange(setSession(rand.N(keys)))
				return
			}
			c.Exchange([]string{"GET", load.Key(rand.N(keys))})
			t.mu.Lock()
			defer t.mu.Unlock()
			t.reads = append(t.reads, stats.Millis(time.Since(t.due[n])))
		})
	}
	return t
}

// slowestSince is for use between runs.
func (t *traffic) slowestSince(read int) float64 { return t.reads[read:].Percentile(100) }

// run returns the number of requests.
func (t *traffic) run(more load.Limit) int {
	arrivals := load.Poisson(requestsPerSecond)
	return load.Open(t.b, t.clients, func(n int) time.Time {
		due := arrivals(n)
		t.mu.Lock()
		defer t.mu.Unlock()
		t.due[n] = due
		return due
	}, more).Operations
}
