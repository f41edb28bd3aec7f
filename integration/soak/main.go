package main

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"syscall"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

func main() { os.Exit(program()) }

// program does what the command line says, and gives the exit code.
func program() int {
	c, err := parse(os.Args[1:])
	if err != nil {
		return cluster.ExitCode(err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	p := cluster.NewProgram(fmt.Sprintf("soak-%d", c.seed))
	rep := &report{}
	p.Run(func() { soak(ctx, p, c, rep) })
	rep.Wrong = p.Errors()
	rep.print(os.Stdout)
	return p.ExitCode(c.record, rep)
}

// A config says what a run does.
type config struct {
	root     string        // of the module
	seed     uint64        // of all random choices
	limit    time.Duration // how long the load runs at half of capacity
	capacity time.Duration // how long capacity is looked for
	readings int           // in all, at equal distances
	groups   int
	judged   bool   // whether something that grows is wrong
	out      string // folder that the readings are written to; or ""
	record   string // file that a line about the run is appended to; or ""
}

const (
	findCapacity = 20 * time.Second
	leastInAll   = 60 // readings; a run that is longer than an hour has one a minute
)

// parse reads the command line.
func parse(args []string) (c config, err error) {
	f := flag.NewFlagSet("soak", flag.ContinueOnError)
	f.Usage = func() {
		fmt.Fprintf(f.Output(), "go run ./integration/soak [flags]\n\n")
		f.PrintDefaults()
	}
	f.Uint64Var(&c.seed, "seed", uint64(time.Now().UnixNano()), "`number` that all random choices come from")
	minutes := f.Float64("minutes", 120, "how long the load runs at half of capacity")
	f.IntVar(&c.groups, "groups", 1, "how many groups hold keys")
	f.StringVar(&c.out, "out", "", "`directory` for all readings, and for the logs of a failure (default: none, and a temporary one)")
	f.StringVar(&c.record, "record", "", "`file` that a line of JSON about the run is appended to")
	if err := f.Parse(args); err != nil {
		return c, err
	}
	c.limit, c.capacity, c.judged = time.Duration(*minutes*float64(time.Minute)), findCapacity, true
	c.readings = max(leastInAll, int(*minutes))
	switch {
	case f.NArg() > 0:
		return c, fmt.Errorf("%q is no flag", f.Arg(0))
	case c.limit < time.Minute:
		return c, fmt.Errorf("--minutes %v: less than one tells nothing", *minutes)
	case c.groups < 1:
		return c, fmt.Errorf("--groups %d: at least one group holds keys", c.groups)
	}
	if c.out != "" {
		os.Setenv("COORDD_ARTIFACTS", c.out)
	}
	c.root, err = cluster.ModuleRoot()
	return c, err
}
