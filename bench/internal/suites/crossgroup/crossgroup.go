// Package crossgroup measures commands whose keys are in several groups, on three nodes with six
// groups, and what their support costs the commands on one key.
package crossgroup

import (
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

const groups = 6

type benchmark struct {
	*runner.B
	coordd, oneGroup []string // the addresses of two clusters
}

const method = `Three nodes with %d groups share one machine with %d clients. Keys are random and have no hash tag. Rates are medians of %s
of %s. Ratios are taken within a round, and have their 95%% interval in parentheses. † marks one that is wider than 7%%.`

// Suite returns the benchmark.
func Suite() runner.Suite {
	return runner.Suite{Name: "crossgroup", About: "commands across groups, beside one group and Redis", Page: runner.ScalingPage,
		Rounds: 6, MaxRounds: 6, Turn: 600 * time.Millisecond, Run: run}
}

func run(b *runner.B) {
	coordd, oneGroup := system.Coordd(3).Sharded(groups, 0).Start(b).Addrs(), system.Coordd(3).Start(b).Addrs()
	b.Section("Commands across groups", b.RedisVersion(b.Redis))
	b.Text(method, groups, load.Clients, runner.Count(b.Rule.Min, "round"), b.Turn)
	b.Run("pipelines", func(b *runner.B) { benchmark{b, coordd, oneGroup}.pipelines() })
	b.Run("multi", func(b *runner.B) { benchmark{b, coordd, oneGroup}.multi() })
	b.Run("commands", func(b *runner.B) { benchmark{b, coordd, oneGroup}.commands() })
}

func (b benchmark) rate(addrs []string, commands func() [][]string) func() float64 {
	return load.Request(commands).Rate(b.B, addrs)
}

func (b benchmark) redisBenchmark(addrs []string, command string, depth int) func() float64 {
	return load.RedisBenchmark(b.B, addrs, depth, "-t", command).Rate(b.B, 500*depth)
}

// pipelines measures SET and GET of random keys, beside a cluster with one group.
func (b benchmark) pipelines() {
	setOrder := func(order string) {
		for _, addr := range b.coordd {
			load.Do(b.B, addr, "CONFIG", "SET", "pipeline-order", order)
		}
	}
	defer setOrder("yes")
	b.Table(1, "command | depth | clients on | pipeline-order | per second | one group | ratio")
	for _, row := range []struct {
		command      string
		depth, nodes int
	}{{"SET", 1, 1}, {"SET", 16, 1}, {"SET", 16, 3}, {"GET", 1, 1}, {"GET", 16, 1}} {
		orders := []string{"yes", "no"}[:min(row.depth, 2)]
		turns := []func() float64{b.redisBenchmark(b.oneGroup[:row.nodes], row.command, row.depth)}
		for _, order := range orders {
			turn := b.redisBenchmark(b.coordd[:row.nodes], row.command, row.depth)
			turns = append(turns, func() float64 {
				setOrder(order)
				return turn()
			})
		}
		rates := b.Alternate(turns...)
		for i, order := range orders {
			b.Row("%s | %d | %d of 3 nodes | %s | %.0f | %.0f | %s", row.command, row.depth, row.nodes, order,
				rates[i+1].Median(), rates[0].Median(), rates[i+1].Over(rates[0]))
		}
	}
}
