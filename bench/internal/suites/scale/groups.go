package scale

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

// groupLoads are the columns of the series.
var groupLoads = []struct {
	command string
	depth   int
	length  time.Duration
}{{"SET", 1, 600 * time.Millisecond}, {"GET", 1, 200 * time.Millisecond}, {"SET", 16, 200 * time.Millisecond}, {"GET", 16, 200 * time.Millisecond}}

// groups reports ratios, so it is measured more carefully than the other series: the clusters take
// short turns, and redis-benchmark is the client because it needs little CPU time.
func (s *series) groups() {
	counts := []int{2, 4, 1, 16, 8} // in the order of the turns: 4 and 16 are next to the single group
	var turns []func() []load.Sample
	for _, n := range counts {
		turns = append(turns, s.startGroups(n))
	}
	rounds := runner.Rounds(s.B, turns...)
	figures := func(groups, column int, value func(load.Sample) float64) stats.Series {
		return stats.Of(rounds[slices.Index(counts, groups)], func(turn []load.Sample) float64 { return value(turn[column]) })
	}
	s.extras = costExtras[:2]
	ascending := slices.Sorted(slices.Values(counts))
	for _, n := range ascending {
		s.add(n, strconv.Itoa(n)).extras = []float64{
			figures(n, 0, func(s load.Sample) float64 { return s.Cost.Asked }).Median(),
			figures(n, 0, func(s load.Sample) float64 { return s.Cost.Others }).Median(),
		}
		for i, l := range groupLoads {
			s.keep(fmt.Sprintf("%s -P %d", l.command, l.depth),
				load.Sample{PerSecond: figures(n, i, load.Rate).Median(), P50: figures(n, i, load.P50).Median(), P99: figures(n, i, load.P99).Median()})
		}
	}
	s.summary = func() {
		s.Text("Ratio to one group in the same round: the median of %s, with the spread in parentheses.", runner.Count(s.Rule.Min, "round"))
		s.Table(0, "| "+strings.Join(s.loads, " | "))
		for _, n := range ascending {
			cells := strconv.Itoa(n)
			for i := range groupLoads {
				cells += " | " + figures(n, i, load.Rate).Ratios(figures(1, i, load.Rate)).WithSpread("%.2f")
			}
			s.Row("%s", cells)
		}
	}
}

// startGroups leaves a cluster filled, warm and suspended. turn runs each load once.
func (s *series) startGroups(groups int) (turn func() []load.Sample) {
	sys := system.Coordd(3).Sharded(groups, 0).Start(s.B)
	defer sys.Suspend()
	load.AddKeys(s.B, sys.Leader().Addr, 0, s.Size(load.Keyspace))
	var paced []func(time.Duration) load.Sample
	for i, l := range groupLoads {
		paced = append(paced, load.Pace(s.B, 500*l.depth, func(requests int, _ time.Duration) load.Sample {
			leader := sys.Leader()
			return sys.Measure(leader, func() load.Sample {
				return load.RedisBenchmark(s.B, leader.Addrs(), l.depth, "-t", l.command)(requests, 0)
			})
		}))
		paced[i](0)
	}
	return func() (samples []load.Sample) {
		sys.Resume()
		defer sys.Suspend()
		for i, l := range groupLoads {
			samples = append(samples, paced[i](s.Span(l.length)))
		}
		return samples
	}
}
