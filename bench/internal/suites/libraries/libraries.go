// Package libraries measures job libraries that were written for Redis, unchanged. Their programs are in
// bench/libraries.
package libraries

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const method = `One process adds empty jobs one by one, and then processes them: BullMQ and Sidekiq ten at a time, and RQ with one SimpleWorker.
Both phases are timed together. The libraries keep their default key names, which have no hash tag, so with six groups their
scripts and transactions [span groups](../docs/operations/SHARDING.md#using-several-keys-together). coordd has three nodes, and the client is at a follower of the first group.
Redis has ` + "`appendfsync always`" + ` and two asynchronous replicas. Servers and clients share one machine.

Each library takes a turn of at least %s on every system, for %s. Rates are geometric means. Ratios are taken within a round,
and have their 95%% interval in parentheses. %s marks one that is wider than %.3g%%.`

const leastJobs = 20 // of a turn

// library is a program in bench/libraries.
type library struct {
	name        string
	interpreter string
	script      string
	setup       string // installs it
}

var all = []library{
	{"BullMQ", "node", "bullmq_jobs.mjs", "Node.js, and npm ci in integration/clients/node"},
	{"Sidekiq", "ruby", "sidekiq_jobs.rb", "Sidekiq 6 (apt install ruby-sidekiq)"},
	{"RQ", "/usr/bin/python3", "rq_jobs.py", "RQ for the system's Python (apt install python3-rq)"},
}

// Suite returns the benchmark.
func Suite() runner.Suite {
	return runner.Suite{
		Name:   "libraries",
		About:  "unchanged BullMQ, Sidekiq and RQ, beside Redis",
		Page:   runner.ResultsPage,
		Rounds: 8,
		Turn:   1200 * time.Millisecond,
		Before: true,
		Run:    run,
	}
}

func run(b *runner.B) {
	chosen := slices.DeleteFunc(slices.Clone(all), func(l library) bool { return !b.Selects(l.name) })
	if len(chosen) == 0 {
		return
	}
	versions := []string{b.RedisVersion(b.Redis)}
	for _, l := range chosen {
		versions = append(versions, l.version(b))
	}
	b.Section("Job libraries", versions...)
	b.Text(method, load.ShortestTurn(b.Turn), runner.Count(b.Rule.Min, "round"), stats.WideMark, 100*b.Rule.Within)

	systems := []*system.System{system.Redis(2).Start(b)}
	for _, groups := range []int{1, 6} {
		for _, setup := range system.Coordd(3).Sharded(groups, 0).Named("coordd, " + runner.Count(groups, "group")).AndBefore(b) {
			systems = append(systems, setup.Start(b))
		}
	}
	b.Table(2, "library | system | jobs a second | to Redis")
	for _, l := range chosen {
		b.Part(l.name, func(b *runner.B) { l.compare(b, systems) })
	}
}

// compare takes its ratios to the first system.
func (l library) compare(b *runner.B, systems []*system.System) {
	var turns []func() float64
	for _, sys := range systems {
		turns = append(turns, l.generator(b, sys).Rate(b, leastJobs))
	}
	rates := runner.Rounds(b, turns...)
	for i, sys := range systems {
		ratio := "-"
		if i > 0 {
			ratio = stats.Series(rates[i]).Over(rates[0]).Format(b.Rule.Within)
		}
		b.Row("%s | %s | %.0f | %s", l.name, sys.Name, stats.Series(rates[i]).Mean(), ratio)
	}
}

func (l library) generator(b *runner.B, sys *system.System) load.Generator {
	node := sys.Leader()
	if sys.Kind == system.KindCoordd {
		node = sys.ByRole()[1]
	}
	measure := load.TimedProgram(b, l.command(b, node.Addr), l.setup)
	return func(jobs int, _ time.Duration) load.Sample {
		took := measure(jobs)
		if sys.Kind == system.KindCoordd && sys.Leader() == node {
			b.Errorf("the client's node has become the leader of %s", sys.Name)
		}
		node.Do("FLUSHALL")
		sys.AwaitIdle()
		return load.Sample{Operations: jobs, PerSecond: float64(jobs) / took.Seconds()}
	}
}

func (l library) version(b *runner.B) string {
	out, err := l.command(b, "--version").Output()
	if err != nil {
		b.Fatalf("%s needs %s: %v", l.script, l.setup, err)
	}
	return l.name + " " + strings.TrimSpace(string(out))
}

func (l library) command(b *runner.B, arg string) *exec.Cmd {
	return exec.Command(l.interpreter, filepath.Join(b.Root, "bench", "libraries", l.script), arg)
}
