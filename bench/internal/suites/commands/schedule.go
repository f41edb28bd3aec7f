package commands

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

// scheduler is a way to push items to the list "jobs" when they are due.
type scheduler struct {
	system.Setup
	add    func(id, item, unixMillis string) [][]string
	remove func(id string) [][]string
}

var schedulers = []scheduler{{
	system.Coordd(3).Named("coordd"),
	func(id, item, at string) [][]string {
		return [][]string{{"SCHEDULE", "jobs", item, "AT", at, "ID", id}}
	},
	func(id string) [][]string { return [][]string{{"UNSCHEDULE", "jobs", id}} },
}, {
	system.Redis(2).Named("Redis"),
	func(id, item, at string) [][]string {
		return [][]string{{"HSET", "jobs:items", id, item}, {"ZADD", "jobs:due", at, id}}
	},
	func(id string) [][]string { return [][]string{{"ZREM", "jobs:due", id}, {"HDEL", "jobs:items", id}} },
}}

const pollScript = `local ids = redis.call('ZRANGEBYSCORE', KEYS[1] .. ':due', 0, ARGV[1], 'LIMIT', 0, 500)
if #ids > 0 then
	redis.call('LPUSH', KEYS[1], unpack(redis.call('HMGET', KEYS[1] .. ':items', unpack(ids))))
	redis.call('HDEL', KEYS[1] .. ':items', unpack(ids))
	redis.call('ZREM', KEYS[1] .. ':due', unpack(ids))
end
return #ids`

// Schedule returns the benchmark of SCHEDULE on three nodes, beside a sorted set that a script polls on Redis.
func Schedule() runner.Suite {
	return runner.Suite{Name: "schedule", About: "SCHEDULE, beside a polled sorted set on Redis", Run: func(b *runner.B) {
		for _, part := range []struct {
			name, columns string
			measure       func(scheduler, *runner.B)
		}{
			{"lateness", "lateness at 1,000 a second, ms | p50 | p99 | max", scheduler.lateness},
			{"burst", fmt.Sprintf("%d items due at once, ms | until all are pushed | others' p50 | p99 | max", b.Size(burstItems)), scheduler.burst},
			{"size", fmt.Sprintf("%d items | used_memory each | RSS each | one more, per second | with 1,000 | cost ratio", b.Size(manyItems)), scheduler.size},
		} {
			if b.Selects(part.name) {
				b.Table(1, part.columns)
				for _, s := range schedulers {
					b.Part(part.name+" on "+s.Name, func(b *runner.B) { part.measure(s, b) })
				}
			}
		}
	}}
}

const burstItems, manyItems = 100_000, 1_000_000

// fill schedules n items of 16 bytes, each of which is its due time.
func (s scheduler) fill(b *runner.B, sys *system.System, n int, at func(i int) time.Time) {
	var commands [][]string
	for i := range n {
		due := at(i).UnixMilli()
		commands = append(commands, s.add(strconv.Itoa(i), fmt.Sprintf("%016d", due), strconv.FormatInt(due, 10))...)
	}
	load.Prepare(b, sys.Leader().Addr, commands...)
}

// poll pushes Redis's due items every millisecond, until the part ends.
func poll(b *runner.B, sys *system.System) {
	if sys.Kind == system.KindRedis {
		c := load.Dial(b, sys.Leader().Addr)
		b.Go(func() {
			for range time.Tick(time.Millisecond) {
				c.Do("EVAL", pollScript, "1", "jobs", strconv.FormatInt(time.Now().UnixMilli(), 10))
			}
		})
	}
}

func tomorrow(int) time.Time { return time.Now().Add(24*time.Hour + rand.N(24*time.Hour)) }

// size measures memory, and the rate of adding and removing one more item, in pipelines of 16.
func (s scheduler) size(b *runner.B) {
	const depth = 16
	small, large, items := s.Start(b), s.Start(b), b.Size(manyItems)
	memory := func(node *system.Node) system.Memory {
		node.Do("SAVE") // a snapshot in progress keeps old copies of what has changed
		node.Purge()
		return node.Memory()
	}
	s.fill(b, small, 1000, tomorrow)
	empty := memory(large.Leader())
	s.fill(b, large, items, tomorrow)
	each := memory(large.Leader()).PerItem(empty, items)
	oneMore := load.Request(func() (commands [][]string) {
		for range depth {
			id, at := strconv.FormatUint(rand.Uint64(), 36), strconv.FormatInt(tomorrow(0).UnixMilli(), 10)
			commands = slices.Concat(commands, s.add(id, "0123456789abcdef", at), s.remove(id))
		}
		return commands
	})
	rates := b.Alternate(oneMore.Rate(b, small.Addrs()), oneMore.Rate(b, large.Addrs()))
	b.Row("%s | %.0f | %.0f | %.0f | %.0f | %s", s.Name, each.Used, each.Resident, depth*rates[1].Median(), depth*rates[0].Median(), rates[0].Over(rates[1]))
}

// lateness measures the time from an item's due time to its arrival at a worker, which is blocked
// at a follower of coordd.
func (s scheduler) lateness(b *runner.B) {
	sys, items := s.Start(b), b.Size(10_000)
	first := time.Now().Add(b.Span(2 * time.Second))
	s.fill(b, sys, items, func(i int) time.Time { return first.Add(time.Duration(i) * time.Millisecond) })
	poll(b, sys)
	addrs := sys.Addrs()
	worker := load.Dial(b, addrs[len(addrs)-1])
	var late stats.Series
	for len(late) < items {
		for _, item := range worker.Do("BLMPOP", "0", "1", "jobs", "RIGHT", "COUNT", "100").Elems[1].Elems {
			due, _ := strconv.ParseInt(item.Str, 10, 64) // see fill
			late = append(late, stats.Millis(time.Since(time.UnixMilli(due))))
		}
	}
	b.Row("%s | %s", s.Name, late.Percentiles("%.1f", " | ", 50, 99, 100))
}

// burst measures other clients' reads and writes from the moment that many items are due until all are pushed.
func (s scheduler) burst(b *runner.B) {
	sys, items := s.Start(b), b.Size(burstItems)
	due := time.Now().Add(b.Span(8 * time.Second)).Truncate(time.Millisecond)
	s.fill(b, sys, items, func(int) time.Time { return due })
	if time.Now().After(due) {
		b.Fatal("the items were due before all were scheduled")
	}
	poll(b, sys)
	addrs, bystanders := sys.Addrs(), make([]stats.Series, 10)
	b.Parallel(len(bystanders), func(i int) {
		c := load.Dial(b, addrs[i%len(addrs)])
		timed := func(args ...string) int {
			began := time.Now()
			reply := c.Do(args...)
			bystanders[i] = append(bystanders[i], stats.Millis(time.Since(began)))
			return int(reply.Int)
		}
		for time.Sleep(time.Until(due)); timed("LLEN", "jobs") < items; {
			timed("SET", "other", "value")
		}
	})
	b.Row("%s | %d | %s", s.Name, time.Since(due).Milliseconds(), slices.Concat(bystanders...).Percentiles("%.1f", " | ", 50, 99, 100))
}
