// Command miniredis compares coordd's test mode with miniredis, through go-redis in one process.
package main

import (
	"context"
	"flag"
	"fmt"
	"log"
	"time"

	"github.com/alicebob/miniredis/v2"
	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/rounds"
	"coordd/server"
)

// startFunc starts a server and returns how to reach it.
type startFunc func() (opts *redis.Options, stop func())

func main() {
	b := rounds.New(nil)
	flag.Parse()
	servers := []startFunc{
		startMiniredis,
		startCoordd(server.Config{Ephemeral: true, Addr: "127.0.0.1:0"}),
		startCoordd(server.Config{Ephemeral: true, NoClientPort: true}),
	}
	rounds.Header("µs", "miniredis", "ephemeral", "to miniredis", "ephemeral without ports", "to miniredis")
	row := func(name string, measure func(startFunc) float64) {
		var measures []func() float64
		for _, start := range servers {
			measures = append(measures, func() float64 { return measure(start) })
		}
		all := b.Alternate(measures...)
		fmt.Printf("| %s | %.0f | %.0f | %v | %.0f | %v |\n", name, all[0].Median(), all[1].Median(), all[1].Over(all[0]), all[2].Median(), all[2].Over(all[0]))
	}
	row("start, one write, stop", func(start startFunc) float64 {
		return meanMicros(b.Length, func() { withClient(start, set) })
	})
	row("one SET from one client", func(start startFunc) (micros float64) {
		withClient(start, func(db *redis.Client) {
			set(db)
			micros = meanMicros(b.Length, func() { set(db) })
		})
		return micros
	})
}

func startMiniredis() (*redis.Options, func()) {
	m, err := miniredis.Run()
	check(err)
	return &redis.Options{Addr: m.Addr()}, m.Close
}

// startCoordd takes the same steps as package servertest.
func startCoordd(cfg server.Config) startFunc {
	return func() (*redis.Options, func()) {
		srv, err := server.Start(context.Background(), cfg)
		check(err)
		check(srv.WaitReady(context.Background()))
		opts := &redis.Options{Addr: srv.Addr()}
		if cfg.NoClientPort {
			opts.Addr, opts.Dialer = "127.0.0.1:0", srv.Dial // go-redis would look up localhost
		}
		return opts, func() { check(srv.Kill()) }
	}
}

func withClient(start startFunc, use func(*redis.Client)) {
	opts, stop := start()
	defer stop()
	db := redis.NewClient(opts)
	defer db.Close()
	use(db)
}

func set(db *redis.Client) { check(db.Set(context.Background(), "k", "v", 0).Err()) }

// meanMicros repeats op for length.
func meanMicros(length time.Duration, op func()) float64 {
	began, n := time.Now(), 0
	for ; time.Since(began) < length; n++ {
		op()
	}
	return float64(time.Since(began).Microseconds()) / float64(n)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
