// Package slow measures coordd and etcd with the sync and network times of a typical deployment.
// This process applies the delays, so the load comes from another one, where it cannot hold them up.
package slow

import (
	"flag"
	"fmt"
	"runtime"
	"strconv"
	"strings"
	"time"

	"coordd/bench/internal/delay"
	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	openLoopClients = 200
	idleProbes      = 50 // syncs and round trips of one measurement on the idle machine
	loadProbes      = 3  // and of one under load
	probeEvery      = 200 * time.Millisecond
)

const method = `Every fsync and fdatasync is held to %s by a seccomp filter, and the round trip between nodes to %s by a TCP proxy.
Clients connect to the leader without delay. All servers and the load share one machine, and one program generates
the load for all systems. They take turns of %s, for %s. Figures are medians, ratios are taken within a
round, and the spread between rounds is in parentheses.`

type benchmark struct {
	fsync, rtt time.Duration
	clients    string // of each closed loop, with commas
	rate       int    // of the open loop
	etcd       bool

	generator, dir string
	disk           *delay.Disk
	link           delay.Link
	systems        []*system.System
}

// Suite returns the benchmark.
func Suite() runner.Suite {
	s := &benchmark{}
	return runner.Suite{Name: "slow", About: "SET with slow disks and links, beside etcd", Page: runner.ResultsPage,
		Rounds: 9, Turn: 1200 * time.Millisecond, Before: true, Run: s.run,
		Flags: func(flags *flag.FlagSet) {
			flags.DurationVar(&s.fsync, "fsync", 2*time.Millisecond, "time of one fsync")
			flags.DurationVar(&s.rtt, "rtt", time.Millisecond, "round trip between nodes")
			flags.StringVar(&s.clients, "clients", "1,50,500", "client `counts` of the closed loops")
			flags.IntVar(&s.rate, "rate", 1000, "SETs per second of the open loop; 0 skips it")
			flags.BoolVar(&s.etcd, "etcd", true, "compare with etcd")
		}}
}

// loop is closed, or open if it has a rate.
type loop struct {
	name          string
	clients, rate int
}

func (s *benchmark) loops(b *runner.B) (all []loop) {
	if s.fsync < 0 || s.rtt < 0 || s.rate < 0 {
		b.Fatal("-fsync, -rtt and -rate must not be negative")
	}
	for text := range strings.SplitSeq(s.clients, ",") {
		n, err := strconv.Atoi(text)
		if err != nil || n < 1 {
			b.Fatalf("-clients: %q is not a positive number", text)
		}
		all = append(all, loop{runner.Count(n, "client"), n, 0})
	}
	if s.rate > 0 {
		all = append(all, loop{fmt.Sprintf("%d SET/s, open loop", s.rate), openLoopClients, s.rate})
	}
	return all
}

func (s *benchmark) run(b *runner.B) {
	loops := s.loops(b)
	b.Section("Slow disks and links", b.EtcdVersion())
	b.Text(method, s.fsync, s.rtt, b.Turn, runner.Count(b.Rule.Min, "round"))
	s.start(b)
	var idle delays
	s.probe(b, 5*idleProbes, &idle)
	b.Text("The delays, timed on the idle machine: fdatasync %s ms, round trip %s ms (p50, p99).", p50AndP99(idle.syncs), p50AndP99(idle.trips))
	b.Text("Times are p50, p99 in ms. The last two columns are the delays as timed during the load; they grow when the cores\n"+
		"are busy. The open loop has random arrivals over %d connections, and counts latency from the scheduled time.", openLoopClients)
	b.Table(2, "load | system | per second | latency | fdatasync | round trip")
	samples := make([][][]load.Sample, len(loops)) // by loop, system and round
	for i, l := range loops {
		b.Run(l.name, func(b *runner.B) { samples[i] = s.measure(b, l) })
	}
	if len(s.systems) > 1 {
		b.Table(2, "load | "+s.systems[0].Name+", to | rate | p50 | p99")
	}
	for other := 1; other < len(s.systems); other++ {
		for i, rounds := range samples {
			ratio := func(value func(load.Sample) float64) string {
				return stats.Of(rounds[0], value).Ratios(stats.Of(rounds[other], value)).WithSpread("%.2f")
			}
			if rounds != nil {
				b.Row("%s | %s | %s | %s | %s", loops[i].name, s.systems[other].Name, ratio(load.Rate), ratio(load.P50), ratio(load.P99))
			}
		}
	}
}

// start calibrates the delays, and starts the systems under them.
func (s *benchmark) start(b *runner.B) {
	s.generator, s.dir = b.Build("bench/etcd", "."), b.TempDir()
	runtime.GOMAXPROCS(runtime.NumCPU() + 16) // each delayed sync blocks a thread, while the proxies must keep running
	var err error
	s.disk, err = delay.NewDisk()
	b.Check(err)
	median := func(ms stats.Series) time.Duration { return time.Duration(ms.Median() * float64(time.Millisecond)) }
	s.disk.Calibrate(s.fsync, func() time.Duration { return median(s.timeSyncs(b, idleProbes)) })
	s.link.Calibrate(s.rtt, func() time.Duration { return median(timeRoundTrips(b, idleProbes, &s.link)) })
	setups := system.Coordd(3).AndBefore(b)
	if s.etcd {
		setups = append(setups, system.Etcd())
	}
	for _, setup := range setups {
		setup.Link = &s.link
		b.Check(s.disk.Run(func() error {
			s.systems = append(s.systems, setup.Start(b))
			return nil
		}))
	}
}

// measure runs one loop on all systems, and samples the delays meanwhile.
func (s *benchmark) measure(b *runner.B, l loop) [][]load.Sample {
	var turns []func() load.Sample
	during := make([]delays, len(s.systems))
	for i, sys := range s.systems {
		flags := []string{"-job", "random-set", "-clients", strconv.Itoa(l.clients), "-rate", strconv.Itoa(l.rate),
			"-resp=" + strconv.FormatBool(sys.Kind == system.KindCoordd)}
		turns = append(turns, func() (sample load.Sample) {
			defer sys.Await()
			loading := load.While(b, func() { sample = load.Job(b, s.generator, sys.Leader().Addr, flags...)(0, b.Turn) })
			for loading(0) {
				time.Sleep(probeEvery)
				if loading(0) {
					s.probe(b, loadProbes, &during[i])
				}
			}
			return sample
		})
	}
	all := runner.Rounds(b, turns...)
	for i, rounds := range all {
		b.Row("%s | %s | %s | %.2f, %.2f | %s | %s", l.name, s.systems[i].Name, stats.Of(rounds, load.Rate).WithSpread("%.0f"),
			stats.Of(rounds, load.P50).Median(), stats.Of(rounds, load.P99).Median(), p50AndP99(during[i].syncs), p50AndP99(during[i].trips))
	}
	return all
}

func p50AndP99(ms stats.Series) string { return ms.Percentiles("%.2f", ", ", 50, 99) }
