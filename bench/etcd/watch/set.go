package watch

import (
	"math/rand/v2"
	"strconv"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/bench/internal/stats"
	"coordd/bench/internal/system"
)

// set compares SET throughput with and without idle watchers.
func set(b *runner.B) {
	plain, watched, payload := system.Coordd(3).Start(b), system.Coordd(3).Start(b), value(0)
	watchers := startIdleWatchers(b, watched, b.Size(10_000))
	for _, depth := range []int{1, 16} {
		work := load.Pipeline(depth, func(int, int) []string { return []string{"SET", load.Key(rand.IntN(load.Keyspace)), payload} })
		rates := runner.Rounds(b, work.Rate(b, watched.Leader().Addrs()), work.Rate(b, plain.Leader().Addrs()))
		b.Row("SET, pipeline %d, %d idle watchers | %.0f/s | no watchers: %.0f/s", depth, len(watchers), stats.Series(rates[0]).Median(), stats.Series(rates[1]).Median())
	}
	load.Fill(b, watched.Leader().Addr, len(watchers), func(i int) []string { return []string{"SET", idleKey(i), "wake"} })
	for i, w := range watchers { // they must have been waiting all along
		if reply := w.Receive(); len(reply.Elems) != 2 || len(reply.Elems[1].Elems) != 1 {
			b.Fatalf("idle watcher %d did not receive its event: %+v", i, reply)
		}
	}
}

func idleKey(i int) string { return "idle:" + strconv.Itoa(i) + ":" }

// startIdleWatchers leaves n connections blocked in CHANGES, each on its own key or prefix.
func startIdleWatchers(b *runner.B, sys *system.System, n int) []*load.Conn {
	watchers := make([]*load.Conn, n)
	b.Parallel(connections, func(first int) {
		for i := first; i < n; i += connections {
			watchers[i] = load.Dial(b, sys.Nodes[i%len(sys.Nodes)].Addr)
			mode := []string{"KEY", "PREFIX"}[i%2]
			cursor := watchers[i].Do("CHANGES", mode, idleKey(i), "FROM", "$").Elems[0].Str
			watchers[i].Send([]string{"CHANGES", mode, idleKey(i), "FROM", cursor, "BLOCK", "0"})
		}
	})
	return watchers
}
