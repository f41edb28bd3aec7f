package fewclients

import (
	"fmt"
	"slices"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	rateExpiries  = 500 // per second
	leastRequests = 200 // of a turn
)

const ratesMethod = `All servers and the load share one machine. The load is redis-benchmark without pipelines, on %d random keys without a TTL.
coordd has three nodes with default settings. Redis has ` + "`appendfsync always`" + ` and two asynchronous replicas, and its master
gets the load in every row.

- Beside expiry, %d other keys reach their deadline each second. They are written before the turn. Redis finds expired keys by
  sampling, so it may delete them later.
- The writer is one more client at the same node, which repeats SET on another key. Only the GETs are counted.

Every load takes a turn of at least %s on every system, for %s. Rates are geometric means. Ratios are taken within a round,
and have their 95%% interval in parentheses. %s marks one that is wider than %.3g%%.`

// workload is a load of redis-benchmark, and what happens beside it.
type workload struct {
	name    string
	test    string
	clients int
	expiry  bool
	writer  bool
}

var (
	getAlone        = workload{name: "GET, eight clients", test: "get", clients: 8}
	getBesideExpiry = workload{name: "GET, eight clients, beside expiry", test: "get", clients: 8, expiry: true}

	workloads = []workload{
		{name: "GET, one client", test: "get", clients: 1},
		getAlone,
		getBesideExpiry,
		{name: "GET, eight clients, beside one writer", test: "get", clients: 8, writer: true},
		{name: "SET, eight clients", test: "set", clients: 8},
	}
)

// contender is a line of a table.
type contender struct {
	name   string
	builds []target // the second, if there is one, runs the binary of -before
}

// cell is one workload on one target.
type cell struct {
	workload
	target
}

// rates has the operations per second of each round.
type rates map[cell]stats.Series

// Rates returns the benchmark of throughput with one client and with eight.
func Rates() runner.Suite {
	return runner.Suite{
		Name:   "fewclients",
		About:  "GET and SET with few clients, also while keys expire, beside Redis",
		Page:   runner.ResultsPage,
		Rounds: 8,
		Turn:   600 * time.Millisecond,
		Before: true,
		Run:    runRates,
	}
}

func runRates(b *runner.B) {
	chosen := slices.DeleteFunc(slices.Clone(workloads), func(w workload) bool { return !b.Selects(w.name) })
	if len(chosen) == 0 {
		return
	}
	b.Section("Few clients", b.RedisVersion(b.Redis))
	b.Text(ratesMethod, b.Size(load.Keyspace), rateExpiries, load.ShortestTurn(b.Turn),
		runner.Count(b.Rule.Min, "round"), stats.WideMark, 100*b.Rule.Within)

	clusters := startFilled(b, system.Coordd(3).AndBefore(b)...)
	coordd := []contender{
		newContender("leader", clusters, leader),
		newContender("follower", clusters, follower),
	}
	redis := newContender("Redis", startFilled(b, system.Redis(2)), leader)
	cells := cellsOf(chosen, append(coordd, redis))

	var variants []contender
	comparesExpiry := slices.Contains(chosen, getAlone) && slices.Contains(chosen, getBesideExpiry)
	if comparesExpiry {
		variants = startVariants(b)
		cells = append(cells, cellsOf([]workload{getAlone, getBesideExpiry}, variants)...)
	}

	measured := measureRates(b, cells)
	measured.printBesideRedis(b, chosen, coordd, variants, redis)
	if comparesExpiry {
		measured.printCostOfExpiry(b, slices.Concat(coordd, variants, []contender{redis}))
	}
}

// startVariants starts the systems whose reads ask no other node.
func startVariants(b *runner.B) []contender {
	single := system.Coordd(1)
	lease := system.Coordd(3, "--reads", "lease").Named("coordd, --reads lease")
	return []contender{
		newContender("single node", startFilled(b, single.AndBefore(b)...), leader),
		newContender("leader with `--reads lease`", startFilled(b, lease.AndBefore(b)...), leader),
	}
}

func startFilled(b *runner.B, setups ...system.Setup) (systems []*system.System) {
	for _, setup := range setups {
		sys := setup.Start(b)
		load.AddKeys(b, sys.Leader().Addr, 0, b.Size(load.Keyspace))
		sys.AwaitIdle()
		systems = append(systems, sys)
	}
	return systems
}

func newContender(name string, systems []*system.System, at role) contender {
	c := contender{name: name}
	for _, sys := range systems {
		c.builds = append(c.builds, target{sys, at})
	}
	return c
}

func cellsOf(chosen []workload, contenders []contender) (cells []cell) {
	for _, w := range chosen {
		for _, c := range contenders {
			for _, t := range c.builds {
				cells = append(cells, cell{w, t})
			}
		}
	}
	return cells
}

// measureRates has all cells in every round, because ratios are taken across both systems and workloads.
func measureRates(b *runner.B, cells []cell) rates {
	var turns []func() float64
	for _, c := range cells {
		turns = append(turns, c.generator(b).Rate(b, leastRequests))
	}
	measured := rates{}
	for i, rounds := range runner.Rounds(b, turns...) {
		measured[cells[i]] = rounds
	}
	return measured
}

func (c cell) generator(b *runner.B) load.Generator {
	return func(requests int, length time.Duration) load.Sample {
		return c.measure(b, func(node *system.Node) load.Sample {
			generate := load.RedisBenchmarkWith(b, node.Addrs(), c.clients, 1, "-t", c.test)
			turn := func() load.Sample { return generate(requests, length) }
			switch {
			case c.expiry:
				return besideExpiry(b, node, rateExpiries, turn)
			case c.writer:
				return besideWriter(b, node, turn)
			}
			return turn()
		})
	}
}

func besideWriter(b *runner.B, node *system.Node, turn func() load.Sample) (sample load.Sample) {
	writes := load.Pipeline(1, func(_, _ int) []string { return []string{"SET", "written", load.Value} })
	writes.Run(b, node.Addrs(), 1, load.While(b, func() { sample = turn() }))
	return sample
}

func (r rates) ratio(b *runner.B, of, to cell) string {
	return r[of].Over(r[to]).Format(b.Rule.Within)
}

// printBesideRedis gives the variants, which ran only some workloads, no ratio.
func (r rates) printBesideRedis(b *runner.B, chosen []workload, coordd, variants []contender, redis contender) {
	b.Table(2, "work | at | per second | to Redis"+ifBefore(b, "before, to Redis | to before"))
	for _, w := range chosen {
		base := cell{w, redis.builds[0]}
		for _, c := range coordd {
			own := cell{w, c.builds[0]}
			figures := fmt.Sprintf("%.0f | %s", r[own].Mean(), r.ratio(b, own, base))
			if b.Before != "" {
				before := cell{w, c.builds[1]}
				figures += " | " + r.ratio(b, before, base) + " | " + r.ratio(b, own, before)
			}
			b.Row("%s | %s | %s", w.name, c.name, figures)
		}
		for _, c := range append(slices.Clone(variants), redis) {
			if rounds, measured := r[cell{w, c.builds[0]}]; measured {
				b.Row("%s | %s | %.0f | -%s", w.name, c.name, rounds.Mean(), ifBefore(b, "- | -"))
			}
		}
	}
}

func (r rates) printCostOfExpiry(b *runner.B, contenders []contender) {
	b.Text("### The cost of expiry\n\nThe rate of GET with eight clients beside expiry, divided by the rate alone.")
	b.Table(1, "at | ratio"+ifBefore(b, "ratio before"))
	for _, c := range contenders {
		ratios := [2]string{"-", "-"}
		for i, t := range c.builds {
			ratios[i] = r.ratio(b, cell{getBesideExpiry, t}, cell{getAlone, t})
		}
		b.Row("%s | %s%s", c.name, ratios[0], ifBefore(b, ratios[1]))
	}
}
