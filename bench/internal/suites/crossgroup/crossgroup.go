// Package crossgroup measures commands whose keys are in several groups, on three nodes with six
// groups, and what their support costs the commands on one key.
package crossgroup

import (
	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/system"
)

const groups = 6

type benchmark struct {
	*runner.B
	coordd, oneGroup []string // the addresses of two clusters
}

// Suite returns the benchmark. With -before it compares the loads of all parts with that build instead.
func Suite() runner.Suite {
	return runner.Suite{Name: "crossgroup", About: "commands across groups, beside one group and Redis", Before: true, Run: run}
}

func run(b *runner.B) {
	sharded := system.Coordd(3).Sharded(groups, 0)
	coordd := sharded.Start(b).Addrs()
	if b.Before != "" {
		benchmark{B: b, coordd: coordd}.compare(sharded.Before(b).Start(b).Addrs())
		return
	}
	oneGroup := system.Coordd(3).Start(b).Addrs()
	for _, part := range []struct {
		name    string
		measure func(benchmark)
	}{
		{"pipelines", benchmark.pipelines}, {"entries", benchmark.entries}, {"multi", benchmark.multi}, {"transfers", benchmark.transfers},
		{"commands", benchmark.commands}, {"scripts", benchmark.scripts}, {"bullmq", benchmark.bullMQ},
	} {
		b.Run(part.name, func(b *runner.B) { part.measure(benchmark{b, coordd, oneGroup}) })
	}
}

func (b benchmark) rate(addrs []string, commands func() [][]string) func() float64 {
	return load.Request(commands).Rate(b.B, addrs)
}

func (b benchmark) redisBenchmark(addrs []string, command string, depth int) func() float64 {
	return load.RedisBenchmark(b.B, addrs, depth, "-t", command).Rate(b.B, 500*depth)
}

// bullMQRate runs many jobs in a turn, because an idle worker fetches its first ones one by one.
func (b benchmark) bullMQRate(addr, queue string) func() float64 {
	return load.BullMQ(b.B, addr, queue).Rate(b.B, b.Size(1000))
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

// bullMQ runs the BullMQ load of the main benchmark, with and without a hash tag.
func (b benchmark) bullMQ() {
	rates := b.Alternate(b.bullMQRate(b.coordd[0], "{tagged}"), b.bullMQRate(b.coordd[0], "untagged"))
	b.Table(0, "BullMQ jobs per second | with a hash tag | ratio")
	b.Row("%.0f | %.0f | %s", rates[1].Median(), rates[0].Median(), rates[1].Over(rates[0]))
}
