// Package commands has the benchmarks of single features, each beside its usual alternative.
package commands

import (
	"flag"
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

const onceMethod = `Each of 50 clients has its own session, increments the same counter at the leader of three nodes, and acknowledges its previous
pipeline. Turns of %s with and without ONCE alternate, and figures are medians of %s. Redis is one server with
` + "`appendfsync always`" + `; its script keeps a key for each request.

Every replica spends more CPU time on the record than on the INCR. Without pipelining, system calls hide most of that. In a
pipeline, apply is the limit. A whole transaction needs only one record.`

// dedupScript is the usual recipe on Redis: a key for each request, kept for five minutes.
var dedupScript = load.NewScript(`local r = redis.call('GET', KEYS[2])
if not r then r = redis.call('INCR', KEYS[1]) redis.call('SET', KEYS[2], r, 'EX', 300) end
return r`)

// An increment returns the command with number seq of a session that has acknowledged up to acked.
type increment func(session string, seq, acked int) []string

func plainIncrement(string, int, int) []string { return []string{"INCR", "counter"} }

func onceIncrement(session string, seq, acked int) []string {
	return []string{"ONCE", session, strconv.Itoa(seq), strconv.Itoa(acked), "INCR", "counter"}
}

func scriptedIncrement(session string, seq, _ int) []string {
	return dedupScript.Call("2", "counter", session+":"+strconv.Itoa(seq))
}

// work gives each connection a new session, which acknowledges its previous pipeline.
func (command increment) work(depth int) load.Work {
	return load.Work{Depth: depth, Open: func(c *load.Conn, client int) load.Op {
		session, acked, commands := fmt.Sprintf("%016x%08x", rand.Uint64(), client), 0, make([][]string, depth)
		return func(int) {
			for i := range commands {
				commands[i] = command(session, acked+i+1, acked)
			}
			c.Exchange(commands...)
			acked += depth
		}
	}}
}

// Once returns the benchmark of INCR with and without ONCE, and of the nodes' memory under such writes.
func Once() runner.Suite {
	var soak time.Duration
	return runner.Suite{Name: "once", About: "the cost of ONCE, beside a script on Redis", Rounds: 7, Turn: 2 * time.Second,
		Page: runner.CostsPage, Sections: true,
		Flags: func(flags *flag.FlagSet) {
			flags.DurationVar(&soak, "soak", 10*time.Minute, "length of the memory run; 0 skips it")
		},
		Run: func(b *runner.B) {
			sys := system.Coordd(3).Start(b)
			b.Run("rates", func(b *runner.B) { onceRates(b, sys) })
			if soak > 0 {
				b.Run("memory", func(b *runner.B) { onceMemory(b, sys, time.Duration(b.Size(int(soak)))) })
			}
		}}
}

func onceRates(b *runner.B, coordd *system.System) {
	redis := system.Redis(0).Start(b)
	redis.Nodes[0].Do(dedupScript.Load()...)
	b.Section("ONCE", b.RedisVersion(b.Redis))
	b.Text(onceMethod, b.Turn, runner.Count(b.Rule.Min, "round"))
	b.Table(1, "server | pipeline | INCR per second | exactly once | ratio | lowest and highest ratio")
	for _, server := range []struct {
		name  string
		addrs []string
		once  increment
	}{{"coordd, ONCE", coordd.Leader().Addrs(), onceIncrement}, {"Redis, script", redis.Addrs(), scriptedIncrement}} {
		for _, depth := range []int{1, 16} {
			rates := runner.Rounds(b, increment(plainIncrement).work(depth).Rate(b, server.addrs), server.once.work(depth).Rate(b, server.addrs))
			without, with := stats.Series(rates[0]), stats.Series(rates[1])
			ratios := with.Ratios(without)
			b.Row("%s | %d | %.0f | %.0f | %.2f | %s", server.name, depth, without.Median(), with.Median(), ratios.Median(), ratios.Percentiles("%.2f", ", ", 0, 100))
		}
	}
}

// onceMemory prints the largest resident size of any node in each tenth of a run.
func onceMemory(b *runner.B, sys *system.System, length time.Duration) {
	const parts = 10
	b.Section("Memory with ONCE")
	b.Text("Acknowledged records are freed, so pipelined writes with ONCE need no more memory over time.")
	b.Table(0, "after | writes, millions | largest node, MB")
	writes := 0
	for part := 1; part <= parts; part++ {
		peak := 0.0
		writes += increment(onceIncrement).work(16).Run(b, sys.Leader().Addrs(), load.Clients, load.While(b, func() {
			for more := load.For(length / parts); more(0); time.Sleep(100 * time.Millisecond) {
				peak = max(peak, slices.Max(stats.Of(sys.Nodes, (*system.Node).ResidentBytes)))
			}
		})).Operations
		b.Row("%v | %.1f | %.0f", length/parts*time.Duration(part), float64(writes)/1e6, peak/(1<<20))
	}
}
