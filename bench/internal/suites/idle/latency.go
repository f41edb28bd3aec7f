package idle

import (
	"fmt"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
	"coordd/resp"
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
	name    string
	trigger []string
	// open returns the function that begins to wait, and the one that checks the waiter's reply and
	// prepares the next sample.
	open func(waiting, other *load.Conn) (block func(), woken func(resp.Reply) bool)
}

var waiters = []waiter{
	{"subscriber (PUBLISH)", []string{"PUBLISH", "news", "hello"}, func(waiting, _ *load.Conn) (func(), func(resp.Reply) bool) {
		waiting.Do("SUBSCRIBE", "news")
		return func() {}, func(r resp.Reply) bool { return len(r.Elems) == 3 && r.Elems[2].Str == "hello" }
	}},
	{"lock waiter (UNLOCK)", []string{"UNLOCK", "lock", "holder"}, func(waiting, other *load.Conn) (func(), func(resp.Reply) bool) {
		block := func() {
			other.Exchange([]string{"LOCK", "lock", "holder", "60000"})
			waiting.Send([]string{"LOCK", "lock", "waiter", "60000", "WAIT", "60000"})
		}
		return block, func(token resp.Reply) bool { return token.Int > 0 && waiting.Do("UNLOCK", "lock", "waiter").Int > 0 }
	}},
	{"blocked pop (LPUSH)", []string{"LPUSH", "jobs", "job"}, func(waiting, _ *load.Conn) (func(), func(resp.Reply) bool) {
		return func() { waiting.Send([]string{"BRPOP", "jobs", "0"}) }, func(r resp.Reply) bool { return len(r.Elems) == 2 }
	}},
	{"watch (INCR)", []string{"INCR", "watched"}, func(waiting, _ *load.Conn) (func(), func(resp.Reply) bool) {
		cursor := waiting.Do("CHANGES", "KEY", "watched", "FROM", "$").Elems[0].Str
		return func() { waiting.Send([]string{"CHANGES", "KEY", "watched", "FROM", cursor, "BLOCK", "0"}) }, func(r resp.Reply) bool {
			cursor = r.Elems[0].Str
			return len(r.Elems[1].Elems) == 1
		}
	}},
}

// Latency returns the benchmark of the delay until a waiting client is woken.
func Latency() runner.Suite {
	return runner.Suite{Name: "latency", About: "how soon an idle cluster wakes subscribers, lock waiters, blocked pops and watches",
		Page: "LATENCY.md", Before: true, Run: latency}
}

func latency(b *runner.B) {
	b.Title("Wake-up latency", "bench-latency")
	b.Text(latencyMethod, blockTime, b.Size(samples), pauseEvery, pause)
	b.Machine()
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
	waiting, other := load.Dial(b, addr), load.Dial(b, addr)
	block, woken := w.open(waiting, other)
	for i := range b.Size(samples) {
		block()
		time.Sleep(blockTime)
		if i%pauseEvery == 0 {
			time.Sleep(pause)
		}
		began := time.Now()
		other.Send(w.trigger)
		reply := waiting.Receive()
		delays = append(delays, stats.Millis(time.Since(began)))
		if delays[i] > lateMillis {
			late++
		}
		other.Receive()
		if !woken(reply) {
			b.Fatalf("the waiter got %q", reply.Append(nil, resp.Wire))
		}
	}
	if sys.Term() != term {
		b.Fatal("there was an election, so the node may have changed its role")
	}
	return delays, late
}
