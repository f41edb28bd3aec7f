// Watch measures coordd's leases and change feed beside etcd's, three nodes each, and
// prints a Markdown table. bench/WATCH.md describes the method.
//
//	make bench-watch WATCH="-run latency,events"
//
// The exit code is 1 if a measurement failed and 2 for a bad command line.
package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"time"

	"github.com/redis/go-redis/v9/logging"

	"coordd/integration/cluster"
)

const (
	nodes       = 3
	connections = 50 // of writers and lease holders
	valueBytes  = 64
)

type benchmark struct {
	coordd, etcd string // paths of binaries
	run          []string
	scale        float64
	rounds       int
	failed       bool
}

func main() {
	b := &benchmark{}
	measurements := map[string]func(){
		"latency": b.latency, "events": b.events, "failover": b.failover, "expiry": b.expiry, "set": b.set,
	}
	const all = "latency,events,failover,expiry,set"
	flag.StringVar(&b.coordd, "coordd", "", "`path` of the coordd binary")
	flag.StringVar(&b.etcd, "etcd", "etcd", "`path` of the etcd binary")
	flag.Float64Var(&b.scale, "scale", 1, "`factor` for the numbers of watchers, writes and leases, for a quick trial")
	flag.IntVar(&b.rounds, "rounds", 30, "rounds of the set rows")
	run := flag.String("run", all, "comma-separated `measurements`")
	flag.Parse()
	b.run = strings.Split(*run, ",")
	for _, name := range b.run {
		if measurements[name] == nil {
			os.Exit(cluster.ExitCode(fmt.Errorf("unknown measurement %q; choose from %s", name, all)))
		}
	}
	if err := b.validate(); err != nil {
		os.Exit(cluster.ExitCode(err))
	}
	logging.Disable()
	if err := b.printHeader(); err != nil {
		os.Exit(cluster.ExitCode(err))
	}
	for _, name := range b.run {
		measurements[name]()
	}
	if b.failed {
		os.Exit(1)
	}
}

func (b *benchmark) validate() error {
	if flag.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flag.Arg(0))
	}
	if !(b.scale > 0 && b.scale <= 1) || b.rounds < 1 {
		return errors.New("-scale must be above 0 and at most 1, and -rounds at least 1")
	}
	if _, err := exec.LookPath(b.coordd); err != nil {
		return fmt.Errorf("-coordd: %w", err)
	}
	return nil
}

func (b *benchmark) printHeader() error {
	out, err := exec.Command(b.etcd, "--version").Output()
	if err != nil {
		return fmt.Errorf("-etcd: %w", err)
	}
	version, _, _ := strings.Cut(strings.TrimPrefix(string(out), "etcd Version: "), "\n")
	fmt.Printf("etcd %s, %d nodes each, %d CPUs, %s/%s.\n\n", version, nodes, runtime.NumCPU(), runtime.GOOS, runtime.GOARCH)
	fmt.Print("| work | coordd | compared with |\n|---|---|---|\n")
	return nil
}

func row(work, coordd, other string) {
	fmt.Printf("| %s | %s | %s |\n", work, coordd, other)
}

func (b *benchmark) scaled(n int) int { return max(1, int(float64(n)*b.scale)) }

// isolated runs f, stops the servers that it started, and reports whether it succeeded.
func (b *benchmark) isolated(name string, f func(cluster.T)) bool {
	p := cluster.NewProgram(name)
	p.Run(func() { f(p) })
	b.failed = b.failed || p.Failed()
	runtime.GC() // keeps this garbage out of the next measurement
	return !p.Failed()
}

// compare measures a new coordd cluster and then a new etcd cluster. If either fails, it
// prints a row that says so and returns false.
func compare[R fmt.Stringer](b *benchmark, work string, measure func(cluster.T, system) R) (coordd, etcd R, ok bool) {
	coorddOK := b.isolated("coordd", func(t cluster.T) { coordd = measure(t, startCoordd(t, b.coordd)) })
	etcdOK := b.isolated("etcd", func(t cluster.T) { etcd = measure(t, startEtcd(t, b.etcd)) })
	if ok = coorddOK && etcdOK; !ok {
		ours, theirs := "failed", "failed"
		if coorddOK {
			ours = coordd.String()
		}
		if etcdOK {
			theirs = etcd.String()
		}
		row(work, ours, "etcd: "+theirs)
	}
	return coordd, etcd, ok
}

// latencies are sorted and not empty.
type latencies []time.Duration

func (l latencies) percentile(p int) time.Duration { return l[(len(l)*p+99)/100-1] }

func (l latencies) String() string {
	ms := func(p int) float64 { return l.percentile(p).Seconds() * 1000 }
	return fmt.Sprintf("p99 %.1f ms (median %.1f, max %.1f)", ms(99), ms(50), ms(100))
}
