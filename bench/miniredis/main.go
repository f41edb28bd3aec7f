// Command miniredis compares coordd's test mode with miniredis, through go-redis in one process.
package main

import (
	"os"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/load"
	"coordd/bench/internal/runner"
	"coordd/server"
)

// startFunc starts a server and returns how to reach it.
type startFunc func(b *runner.B) (opts *redis.Options, stop func())

func main() {
	os.Exit(runner.Main(os.Args[1:], runner.Suite{Name: "miniredis", NoServer: true, Run: run}))
}

func run(b *runner.B) {
	servers := []startFunc{
		startMiniredis,
		startCoordd(server.Config{Ephemeral: true, Addr: "127.0.0.1:0"}),
		startCoordd(server.Config{Ephemeral: true, NoClientPort: true}),
	}
	b.Table(1, "µs | miniredis | ephemeral | to miniredis | ephemeral without ports | to miniredis")
	row := func(name string, measure func(startFunc) float64) {
		var turns []func() float64
		for _, start := range servers {
			turns = append(turns, func() float64 { return measure(start) })
		}
		if b.Selects(name) {
			all := b.Alternate(turns...)
			b.Row("%s | %.0f | %.0f | %v | %.0f | %v", name, all[0].Median(), all[1].Median(), all[1].Over(all[0]), all[2].Median(), all[2].Over(all[0]))
		}
	}
	set := func(db *redis.Client) { b.Check(db.Set(b.Context(), "k", "v", 0).Err()) }
	meanMicros := func(op load.Op) float64 { return 1e6 / load.Closed(b, []load.Op{op}, load.For(b.Turn)).PerSecond }
	row("start, one write, stop", func(start startFunc) float64 {
		return meanMicros(func(int) { withClient(b, start, set) })
	})
	row("one SET from one client", func(start startFunc) (micros float64) {
		withClient(b, start, func(db *redis.Client) {
			set(db)
			micros = meanMicros(func(int) { set(db) })
		})
		return micros
	})
}

func startMiniredis(b *runner.B) (*redis.Options, func()) {
	m, err := miniredis.Run()
	b.Check(err)
	return &redis.Options{Addr: m.Addr()}, m.Close
}

// startCoordd takes the same steps as package servertest.
func startCoordd(cfg server.Config) startFunc {
	return func(b *runner.B) (*redis.Options, func()) {
		srv, err := server.Start(b.Context(), cfg)
		b.Check(err)
		b.Check(srv.WaitReady(b.Context()))
		opts := &redis.Options{Addr: srv.Addr()}
		if cfg.NoClientPort {
			opts.Addr, opts.Dialer = "127.0.0.1:0", srv.Dial // go-redis would look up localhost
		}
		return opts, func() { b.Check(srv.Kill()) }
	}
}

func withClient(b *runner.B, start startFunc, use func(*redis.Client)) {
	opts, stop := start(b)
	defer stop()
	db := redis.NewClient(opts)
	defer db.Close()
	use(db)
}
