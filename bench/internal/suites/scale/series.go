package scale

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
	"coordd/internal/testing/testrig/cluster"
)

var costExtras = []extra{{"CPU of the receiving node", "us per SET", "%.1f"}, {"CPU of each other node", "us per SET", "%.1f"}, {"SETs", "per entry", "%.1f"}}

// costedSet measures unpipelined SETs and fills in costExtras.
func (s *series) costedSet(p *point, sys *system.System, clients int) load.Sample {
	sample := sys.Measure(sys.Leader(), func() load.Sample { return s.turn(sys, clients, load.Set(1, s.Size(load.Keyspace))) })
	p.extras = []float64{sample.Cost.Asked, sample.Cost.Others, sample.Cost.PerEntry}
	return sample
}

func (s *series) clients() {
	s.extras = costExtras
	sys, keys := system.Coordd(3).Start(s.B), s.Size(load.Keyspace)
	load.Fill(s.B, sys.Leader().Addr, keys, load.SetKey)
	for _, n := range []int{1, 2, 5, 10, 20, 50, 100, 200, 500, 1000} {
		s.keep("SET", s.costedSet(s.add(n, strconv.Itoa(n)), sys, n))
		s.keep("GET", s.turn(sys, n, load.Get(1, keys)))
	}
}

func (s *series) values() {
	s.extras = []extra{{"SET", "MB per second", "%.1f"}, {"GET", "MB per second", "%.1f"}}
	sys, keys := system.Coordd(3).Start(s.B), s.Size(100) // few, so that large values fit
	for _, size := range []struct {
		bytes int
		label string
	}{{16, "16 B"}, {128, "128 B"}, {1 << 10, "1 kB"}, {8 << 10, "8 kB"}, {64 << 10, "64 kB"}, {256 << 10, "256 kB"}, {1 << 20, "1 MB"}} {
		p, value := s.add(size.bytes, size.label), strings.Repeat("x", size.bytes)
		set := func(n int) []string { return []string{"SET", load.Key(n % keys), value} }
		load.Fill(s.B, sys.Leader().Addr, keys, set)
		for i, work := range []load.Work{load.Pipeline(1, func(_, n int) []string { return set(n) }), load.Get(1, keys)} {
			p.extras[i] = s.keep(s.extras[i].name, s.turn(sys, load.Clients, work)).PerSecond * float64(size.bytes) / 1e6
		}
	}
}

func (s *series) keys() {
	const weighable = 100_000 // keys whose memory stands out from what the server has anyway
	s.extras = []extra{{"resident", "bytes per key", "%.0f"}, {"self-reported", "bytes per key", "%.0f"}, {"snapshot", "s", "%.2f"}}
	sys, set := system.Coordd(3, system.NoSnapshots...).Start(s.B), load.Set(1, load.Keyspace)
	leader := sys.Leader()
	empty := leader.MemoryAtRest()
	for have, n := 0, 10_000; n <= s.Size(10_000_000); have, n = n, 10*n {
		load.AddKeys(s.B, leader.Addr, have, n)
		sys.Await()
		p, perKey := s.add(n, fmt.Sprint("10^", len(strconv.Itoa(n))-1)), leader.MemoryAtRest().PerItem(empty, n)
		if n >= weighable {
			p.extras[0], p.extras[1] = perKey.Resident, perKey.Used
		}
		s.keep("SET", s.turn(sys, load.Clients, set))
		saving := load.While(s.B, func() { p.extras[2] = sys.SaveFor(s.Turn).Median() })
		s.keep("SET during snapshots", set.Run(s.B, leader.Addrs(), load.Clients, saving))
	}
}

func (s *series) nodes() {
	s.extras = costExtras
	for n := 1; n <= 5; n++ {
		completed := s.Part(runner.Count(n, "node"), func(b *runner.B) {
			sys, keys := system.Coordd(n).Start(b), s.Size(load.Keyspace)
			load.Fill(b, sys.Leader().Addr, keys, load.SetKey)
			s.keep("SET -P 1", s.costedSet(s.add(n, strconv.Itoa(n)), sys, load.Clients))
			s.keep("GET -P 1", s.turn(sys, load.Clients, load.Get(1, keys)))
			s.keep("SET -P 16", s.turn(sys, load.Clients, load.Set(16, keys)))
			s.keep("GET -P 16", s.turn(sys, load.Clients, load.Get(16, keys)))
		})
		if !completed {
			s.Fatal("a point is missing")
		}
	}
}

// blocked keeps the clients of a point for the next, which has more.
func (s *series) blocked() {
	const weighable = 1000 // clients whose memory stands out from what the server has anyway
	s.extras = []extra{{"wake, p50", "ms", "%.2f"}, {"wake, p99", "ms", "%.2f"}, {"resident", "kB per client", "%.1f"}}
	sys := system.Coordd(3, "--maxclients", "20000").Start(s.B)
	w := waiters{b: s.B, node: sys.Leader()}
	var unblocked system.Memory
	for n := 0; n <= s.Size(10_000); n = max(10, 10*n) {
		for len(w.conns) < n {
			w.conns = append(w.conns, load.Dial(s.B, w.node.Addr))
			w.block(len(w.conns) - 1)
		}
		w.awaitBlocked()
		p := s.add(n, strconv.Itoa(n))
		if n >= weighable {
			p.extras[2] = w.node.MemoryAtRest().PerItem(unblocked, n).Resident / 1000
		}
		s.keep("SET", s.turn(sys, load.Clients, load.Set(1, load.Keyspace)))
		if n == 0 {
			unblocked = w.node.MemoryAtRest()
			continue
		}
		wakes := w.timeWakes(s.Size(200))
		p.extras[0], p.extras[1] = wakes.Percentile(50), wakes.Percentile(99)
	}
}

// waiters are clients that each block on a list of their own.
type waiters struct {
	b     *runner.B
	node  *system.Node
	conns []*load.Conn
}

func listOf(client int) string { return "blocked:" + strconv.Itoa(client) }

func (w waiters) block(client int) { w.conns[client].Send([]string{"BLPOP", listOf(client), "0"}) }

func (w waiters) awaitBlocked() {
	cluster.Poll(w.b, time.Minute, "all clients to block", func() error {
		if blocked := int(w.node.Gauge("clients", "blocked_clients")); blocked != len(w.conns) {
			return fmt.Errorf("%d of %d have", blocked, len(w.conns))
		}
		return nil
	})
}

// timeWakes gives clients an element, one after another, and has them block again.
func (w waiters) timeWakes(wakes int) (took stats.Series) {
	pusher := load.Dial(w.b, w.node.Addr)
	defer pusher.Close()
	for i := range wakes {
		client, began := i%len(w.conns), time.Now()
		pusher.Send([]string{"LPUSH", listOf(client), "element"})
		w.conns[client].Receive()
		took = append(took, stats.Millis(time.Since(began)))
		pusher.Receive()
		w.block(client)
		if client == len(w.conns)-1 { // the first is next, and must be blocked by then
			w.awaitBlocked()
		}
	}
	return took
}
