package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"sync"
	"time"

	"coordd/bench/internal/rounds"
)

// fill schedules n items of 16 bytes, each of which is its due time.
func (b *benchmark) fill(s system, list string, n int, at func(i int) int64) {
	const step = 10_000
	for from := 0; from < n; from += step {
		var commands [][]string
		for i := from; i < min(n, from+step); i++ {
			due := at(i)
			commands = append(commands, s.add(list, strconv.Itoa(i), fmt.Sprintf("%016d", due), due)...)
		}
		b.Prepare(s.addrs[:1], commands...)
	}
}

func tomorrow(int) int64 {
	const day = 24 * 3600 * 1000
	return time.Now().UnixMilli() + day + rand.Int64N(day)
}

// size measures memory, and the rate of adding and removing one more item, in pipelines of 16.
func (b *benchmark) size() {
	const few, many, depth = 1000, 1_000_000, 16
	rounds.Header("1,000,000 items", "used_memory each", "RSS each", "one more, per second", "with 1,000", "cost ratio")
	for _, start := range []func() system{b.coordd, b.redis} {
		small, large := start(), start()
		b.fill(small, "jobs", few, tomorrow)
		before := b.memory(large)
		b.fill(large, "jobs", many, tomorrow)
		after := b.memory(large)
		oneMore := func(s system) func() float64 {
			return b.Rate(s.addrs, func() (commands [][]string) {
				for range depth {
					id := strconv.FormatUint(rand.Uint64(), 36)
					commands = slices.Concat(commands, s.add("jobs", id, "0123456789abcdef", tomorrow(0)), s.remove("jobs", id))
				}
				return commands
			})
		}
		rates := b.Alternate(oneMore(small), oneMore(large))
		fmt.Printf("| %s | %.0f | %.0f | %.0f | %.0f | %s |\n", large.name, (after[0]-before[0])/many, (after[1]-before[1])/many,
			depth*rates[1].Median(), depth*rates[0].Median(), rates[0].Over(rates[1]))
	}
}

// percentiles formats the median, the 99th percentile and the maximum.
func percentiles(s rounds.Series) string {
	slices.Sort(s)
	return fmt.Sprintf("%.1f | %.1f | %.1f", s.Median(), s[len(s)*99/100], s[len(s)-1])
}

// lateness measures the time from an item's due time to its arrival at a worker, which is blocked
// at the last node.
func (b *benchmark) lateness() {
	const items = 10_000 // one per ms
	rounds.Header("lateness at 1,000 a second, ms", "p50", "p99", "max")
	for _, s := range []system{b.coordd(), b.redis()} {
		first := time.Now().Add(2 * time.Second).UnixMilli()
		b.fill(s, "jobs", items, func(i int) int64 { return first + int64(i) })
		stop, worker := b.poll(s, "jobs"), b.dial(s.addrs[len(s.addrs)-1])
		var late rounds.Series
		for len(late) < items {
			for _, item := range b.do(worker, "BLMPOP", "0", "1", "jobs", "RIGHT", "COUNT", "100").Elems[1].Elems {
				due, _ := strconv.ParseInt(item.Str, 10, 64) // see fill
				late = append(late, time.Since(time.UnixMilli(due)).Seconds()*1000)
			}
		}
		stop()
		worker.Close()
		fmt.Printf("| %s | %s |\n", s.name, percentiles(late))
	}
}

// burst measures other clients' reads and writes from the moment that many items are due until all are pushed.
func (b *benchmark) burst() {
	const items, bystanders = 100_000, 10
	rounds.Header("100,000 items due at once, ms", "until all are pushed", "others' p50", "p99", "max")
	for _, s := range []system{b.coordd(), b.redis()} {
		due := time.Now().Add(8 * time.Second).Truncate(time.Millisecond)
		b.fill(s, "jobs", items, func(int) int64 { return due.UnixMilli() })
		if time.Now().After(due) {
			b.Fatal("the items were due before all were scheduled")
		}
		stop, latencies := b.poll(s, "jobs"), make([]rounds.Series, bystanders)
		var clients sync.WaitGroup
		for i := range latencies {
			conn := b.dial(s.addrs[i%len(s.addrs)])
			clients.Go(func() {
				defer conn.Close()
				timed := func(args ...string) int64 {
					began := time.Now()
					reply := b.do(conn, args...)
					latencies[i] = append(latencies[i], time.Since(began).Seconds()*1000)
					return reply.Int
				}
				for time.Sleep(time.Until(due)); timed("LLEN", "jobs") < items; {
					timed("SET", "other", "value")
				}
			})
		}
		clients.Wait()
		fmt.Printf("| %s | %d | %s |\n", s.name, time.Since(due).Milliseconds(), percentiles(slices.Concat(latencies...)))
		stop()
	}
}
