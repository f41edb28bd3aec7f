// Reshard measures placement and online resharding on real processes, beside Redis Cluster.
// It needs Linux, redis-server and redis-cli, and prints a Markdown table.
//
//	go run ./bench/reshard -coordd ./coordd -run move,redis
package main

import (
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"coordd/integration/cluster"
	"coordd/integration/traffic"
)

type benchmark struct {
	coordd string
	data   traffic.Dataset
	window time.Duration
}

func main() {
	const all = "resize,capacity,move,large-slot,leases,redis"
	b := &benchmark{data: traffic.Dataset{Prefix: "account"}}
	flag.StringVar(&b.coordd, "coordd", "./coordd", "coordd binary")
	flag.IntVar(&b.data.Keys, "keys", 1_000_000, "number of string keys, with values of about 100 bytes")
	flag.DurationVar(&b.window, "window", 10*time.Second, "duration of each steady-state measurement")
	run := flag.String("run", all, "comma-separated measurements")
	flag.Parse()
	logging.Disable()
	if b.data.Keys < 1000 || b.window <= 0 {
		fmt.Fprintln(os.Stderr, "reshard: -keys must be at least 1000 and -window positive")
		os.Exit(2)
	}
	measurements := map[string]func(cluster.T){
		"resize": b.resize, "capacity": b.capacity, "move": b.move, "large-slot": b.largeSlot, "leases": b.leases, "redis": b.redis,
	}
	for name := range strings.SplitSeq(*run, ",") {
		if measurements[name] == nil {
			fmt.Fprintf(os.Stderr, "reshard: unknown measurement %q; choose from %s\n", name, all)
			os.Exit(2)
		}
	}
	fmt.Printf("| %d keys | result |\n|---|---|\n", b.data.Keys)
	code := 0
	for name := range strings.SplitSeq(*run, ",") {
		p := cluster.NewProgram(name)
		if p.Run(func() { measurements[name](p) }); p.Failed() {
			code = 1
		}
	}
	os.Exit(code)
}

func row(name, format string, args ...any) {
	fmt.Printf("| %s | %s |\n", name, fmt.Sprintf(format, args...))
}

func (b *benchmark) start(t cluster.T, nodes int, args ...string) *cluster.Cluster {
	c := cluster.Start(t, cluster.Options{Binary: b.coordd, Nodes: nodes, Args: args})
	c.WaitUpgraded(t)
	return c
}

// resize grows a single node into a sharded cluster and shrinks it, under load.
func (b *benchmark) resize(t cluster.T) {
	c := b.start(t, 1)
	addr := c.Nodes[0].Addr
	b.data.Write(t, addr)
	counters := traffic.StartCounters(t, addr, "counter")
	for _, to := range []cluster.Layout{{Nodes: 6, Groups: 6, Replicas: 3}, {Nodes: 3, Groups: 2, Replicas: 3}} {
		began, from := time.Now(), len(c.Nodes)
		traffic.Resize(t, c, to)
		row(fmt.Sprintf("resize from %d to %d nodes with %d groups", from, to.Nodes, to.Groups), "%.1f s", time.Since(began).Seconds())
	}
	r := counters.Stop(addr)
	row("plain, Sentinel and Cluster clients meanwhile", "%d writes, %d errors, %d lost, %d doubled", r.Writes, r.Errors, r.Lost, r.Doubled)
	if r.Errors+r.Lost+r.Doubled > 0 {
		t.Errorf("clients noticed the resize: %+v", r)
	}
	b.data.Verify(t, addr)
}
