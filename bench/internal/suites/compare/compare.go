// Package compare is the main benchmark, of coordd beside Redis, etcd and uhaha. It is a list of
// rows. Each starts its own systems, which take turns until the row's ratios are precise or its time
// is over. The memory and restart time of a million keys follow.
//
// Reading order: this file, rows.go (what is compared), drivers.go (the loads), report.go and many_keys.go.
package compare

import (
	"flag"
	"math"
	"slices"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

// Suite returns the main benchmark.
func Suite() runner.Suite {
	var redis8Binary string
	var budget time.Duration
	return runner.Suite{Name: "compare", About: "the main benchmark, beside Redis, etcd and uhaha",
		Page: runner.ResultsPage, Target: "bench",
		MaxRounds: 60, Turn: 1200 * time.Millisecond, Before: true,
		Flags: func(flags *flag.FlagSet) {
			flags.Func("redis8", "the redis-server `binary` of Redis 8 (default: it is left out)", runner.BinaryFlag(&redis8Binary))
			flags.DurationVar(&budget, "budget", 10*time.Minute, "time for all rows; one that has used its share stops after the minimum rounds, or twice as many for the README")
		},
		Run: func(b *runner.B) {
			rows := chosenRows(b, redis8Binary != "")
			provide(b, rows, redis8Binary)
			report(b, measureRows(b, rows, budget), redis8Binary)
			if b.Filtered() || !b.Quick && b.Before == "" { // with -quick or -before, only -run selects it
				b.Run("1,000,000 keys", manyKeys)
			}
		}}
}

// provide gives the rows their programs, and builds those before anything is timed.
func provide(b *runner.B, rows []row, redis8Binary string) {
	etcdLoad := ""
	for _, r := range rows {
		for i := range r.contenders {
			switch c := &r.contenders[i]; {
			case c.needsRedis8():
				c.Binary = redis8Binary
			case c.Kind == system.KindUhaha:
				c.Setup = system.Uhaha(b)
			case c.Kind == system.KindEtcd:
				if etcdLoad == "" {
					etcdLoad = b.Build("bench/etcd", ".")
				}
				c.driver.program = etcdLoad
			}
		}
	}
}

// result is what has been measured of a row.
type result struct {
	row
	samples   [][]load.Sample // by contender and round
	peakMB    []float64       // by contender: the RSS of its largest process
	elections int
}

func (r *result) rounds() int { return len(r.samples[0]) }

// ratio compares the first contender with another.
func (r *result) ratio(m metric, other int) stats.Ratio {
	return stats.Of(r.samples[0], m).Over(stats.Of(r.samples[other], m))
}

func (r *result) decidingRatios() (all []stats.Ratio) {
	for other := 1; other < len(r.contenders); other++ {
		all = append(all, r.ratio(r.deciding, other))
	}
	return all
}

// measureRows gives each row its share of what is left of the budget. A row that fails is left out.
func measureRows(b *runner.B, rows []row, budget time.Duration) (results []*result) {
	end, weights := time.Now().Add(budget), 0
	for _, r := range rows {
		weights += r.weight()
	}
	for _, r := range rows {
		began, res := time.Now(), &result{row: r}
		deadline := began.Add(end.Sub(began) / time.Duration(weights) * time.Duration(r.weight()))
		weights -= r.weight()
		if b.Part(r.name, func(b *runner.B) { res.measure(b, deadline) }) {
			results = append(results, res)
			b.Logf("%s: %s, %v", r.name, time.Since(began).Round(time.Second), res.decidingRatios())
		}
	}
	return results
}

// measure runs the row on new processes, so that no data, timer or background work of another row is
// charged to it. After the deadline it adds only the minimum rounds, times the row's effort.
func (r *result) measure(b *runner.B, deadline time.Time) {
	var systems, steady []*system.System // the latter have no reason to hold an election
	var turns []func() load.Sample
	for _, c := range r.contenders {
		sys, turn := c.start(b)
		systems, turns = append(systems, sys), append(turns, func() load.Sample { return turn(b.Turn) })
		if sys.Groups == 0 {
			steady = append(steady, sys)
			r.elections -= sys.Term()
		}
	}
	runner.Repeat(turns, func(rounds int, samples [][]load.Sample) bool {
		r.samples = samples
		outOfTime := rounds >= r.effort()*b.Rule.Min && time.Now().After(deadline)
		return outOfTime || b.Rule.Done(rounds, r.decidingRatios())
	})
	for _, sys := range systems {
		r.peakMB = append(r.peakMB, slices.Max(stats.Of(sys.Nodes, (*system.Node).PeakMB)))
	}
	for _, sys := range steady {
		r.elections += sys.Term()
	}
}

// start leaves the system filled and warm. turn takes one measurement, and leaves it idle again.
func (c contender) start(b *runner.B) (sys *system.System, turn func(length time.Duration) load.Sample) {
	sys = c.Start(b)
	target := func() *system.Node { // leadership may move between turns
		if c.follower {
			return sys.ByRole()[1]
		}
		return sys.Leader()
	}
	if c.driver.filled {
		fillKeyspace(b, sys)
	}
	load.Prepare(b, target().Addr, c.driver.prepare...)
	sys.AwaitIdle()
	generators := map[*system.Node]load.Generator{}
	paced := load.Pace(b, c.driver.least, func(operations int, length time.Duration) load.Sample {
		node := target()
		if generators[node] == nil {
			generators[node] = c.driver.open(b, c.driver.program, node.Addr)
		}
		s := sys.Measure(node, func() load.Sample { return generators[node](operations, length) })
		if c.driver.noCost {
			s.Cost.Total, s.Cost.Asked = math.NaN(), math.NaN()
		}
		return s
	})
	turn = func(length time.Duration) load.Sample {
		if sys.Groups > 0 {
			sys.Resume()
			defer sys.Suspend()
		}
		return paced(length)
	}
	turn(b.Turn / 2)
	return sys, turn
}

// fillKeyspace writes all keys that redis-benchmark uses.
func fillKeyspace(b *runner.B, sys *system.System) {
	if sys.Groups > 1 { // a pipeline keeps its order, so it would wait at every change of group
		load.AddKeys(b, sys.Leader().Addr, 0, b.Size(load.Keyspace))
	} else {
		load.Fill(b, sys.Leader().Addr, b.Size(load.Keyspace), load.SetKey)
	}
}
