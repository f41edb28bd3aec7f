// Command workers measures the packages' queue workers beside BullMQ and asynq on Redis.
package main

import (
	"fmt"
	"os"
	"slices"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const method = `One worker process drains a full queue with an empty handler. The time from the first job to the last is measured. coordd has three
nodes with default settings, and its clients are given a follower. Redis has ` + "`appendfsync always`" + ` and two asynchronous replicas.
BullMQ removes completed jobs, and Python runs its handlers on threads. Servers and workers share one machine.

Each worker takes a turn of at least %s, for %s. Rates are geometric means. Ratios are taken within a round, and have their 95%%
interval in parentheses. %s marks one that is wider than %.3g%%.`

const (
	payload   = `{"to":"a@example.com"}`
	leastJobs = 20 // for each unit of concurrency
)

// A drain fills a queue, works it off, and returns the time from the start of the first job to that of the last.
type drain func(jobs, concurrency int) time.Duration

type worker struct {
	name  string
	sys   *system.System
	drain drain
}

func main() {
	os.Exit(runner.Main(os.Args[1:], runner.Suite{Name: "workers", Page: runner.ResultsPage, Rounds: 8, Turn: 1200 * time.Millisecond, Run: run}))
}

func run(b *runner.B) {
	b.Section("Queue workers", b.RedisVersion(b.Redis), load.BullMQVersion(b), asynqVersion())
	b.Text(method, load.ShortestTurn(b.Turn), runner.Count(b.Rule.Min, "round"), stats.WideMark, 100*b.Rule.Within)
	coordd, redis := system.Coordd(3).Start(b), system.Redis(2).Start(b)
	follower, master := coordd.ByRole()[1].Addr, redis.Leader().Addr
	workers := []worker{
		{"BullMQ on Redis", redis, nodeWorker(b, "bullmq", master)},
		{"asynq on Redis", redis, asynqWorker(b, master)},
		{"coordd, Node", coordd, nodeWorker(b, "coordd", follower)},
		{"coordd, Go", coordd, goWorker(b, follower)},
		{"coordd, Python", coordd, pythonWorker(b, follower)},
	}
	b.Table(2, "concurrency | worker | jobs a second | to BullMQ | to asynq")
	for _, concurrency := range []int{1, 10, 100} {
		b.Run(fmt.Sprint("concurrency ", concurrency), func(b *runner.B) { compare(b, workers, concurrency) })
	}
}

// compare takes its ratios to the first two workers.
func compare(b *runner.B, workers []worker, concurrency int) {
	var turns []func() float64
	for _, w := range workers {
		turns = append(turns, w.generator(concurrency).Rate(b, leastJobs*concurrency))
	}
	rates := runner.Rounds(b, turns...)
	for i, w := range workers {
		ratios := slices.Repeat([]string{"-"}, 2)
		for peer := range ratios {
			if peer != i {
				ratios[peer] = stats.Series(rates[i]).Over(rates[peer]).Format(b.Rule.Within)
			}
		}
		b.Row("%d | %s | %.0f | %s | %s", concurrency, w.name, stats.Series(rates[i]).Mean(), ratios[0], ratios[1])
	}
}

func (w worker) generator(concurrency int) load.Generator {
	return func(jobs int, _ time.Duration) load.Sample {
		defer w.sys.AwaitIdle()
		return load.Sample{Operations: jobs, PerSecond: float64(jobs-1) / w.drain(jobs, concurrency).Seconds()}
	}
}
