package idle

import (
	"fmt"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

const (
	samples    = 3000
	blockTime  = 2 * time.Millisecond // for a waiter's command to reach the server and block
	pauseEvery = 50                   // samples
	pause      = 250 * time.Millisecond
	lateMillis = 30
)

const latencyMethod = `Three nodes with default settings and one group have only two clients, both at the same node. One waits, and %s later the
other sends the command that wakes it. The delay runs from sending that command until the waiter has its reply, so it includes the
commit. Each row has %d samples on a new cluster. Before every %dth, the cluster is left idle for %s. Times are in ms.`

// A waiter is a way to wait for another client.
type waiter struct {
	name string
	open func(waiting, other *load.Conn) load.Waiter
}

var waiters = []waiter{
	{"subscriber (PUBLISH)", load.Subscriber},
	{"lock waiter (UNLOCK)", load.LockWaiter},
	{"blocked pop (LPUSH)", load.BlockedPop},
	{"watch (INCR)", load.Watcher},
}

// Latency returns the benchmark of the delay until a waiting client is woken.
func Latency() runner.Suite {
	return runner.Suite{Name: "latency", About: "how soon an idle cluster wakes subscribers, lock waiters, blocked pops and watches",
		Page: runner.ResultsPage, Before: true, Run: latency}
}

func latency(b *runner.B) {
	b.Section("Wake-up latency")
	b.Text(latencyMethod, blockTime, b.Size(samples), pauseEvery, pause)
	b.Table(3, fmt.Sprintf("waiter | at | system | p50 | p99 | p99.9 | maximum | samples above %d ms", lateMillis))
	for _, w := range waiters {
		for i, role := range []string{"leader", "follower"} {
			name := w.name + " at the " + role
			if !b.Selects(name) {
				continue
			}
			for _, setup := range system.Coordd(3).Named("coordd").AndBefore(b) {
				b.Part(name, func(b *runner.B) {
					delays, late := w.measure(b, setup.Start(b), i)
					b.Row("%s | %s | %s | %s | %d", w.name, role, setup.Name, delays.Percentiles("%.2f", " | ", 50, 99, 99.9, 100), late)
				})
			}
		}
	}
}

// measure takes the samples at the node with an index in the order of roles.
func (w waiter) measure(b *runner.B, sys *system.System, node int) (delays stats.Series, late int) {
	addr, term := sys.ByRole()[node].Addr, sys.Term()
	client := w.open(load.Dial(b, addr), load.Dial(b, addr))
	for i := range b.Size(samples) {
		wait := blockTime
		if i%pauseEvery == 0 {
			wait += pause
		}
		delays = append(delays, stats.Millis(client.Wake(wait)))
		if delays[i] > lateMillis {
			late++
		}
	}
	if sys.Term() != term {
		b.Fatal("there was an election, so the node may have changed its role")
	}
	return delays, late
}
