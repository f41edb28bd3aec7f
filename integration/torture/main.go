//go:build linux

package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"strings"
	"time"

	"coordd/integration/internal/build"
	"coordd/internal/testing/testrig/cluster"
)

func main() { os.Exit(program()) }

// program does what the command line says, and gives the exit code.
func program() int {
	c, err := parse(os.Args[1:])
	if err != nil {
		return cluster.ExitCode(err)
	}
	p := cluster.NewProgram(fmt.Sprintf("seed-%d", c.seed))
	rep := &report{}
	began := time.Now()
	p.Run(func() { torture(p, c, rep) })
	rep.end(time.Since(began), p.Errors())
	rep.print(os.Stdout)
	return p.ExitCode(c.record, rep)
}

// A config says what a run does.
type config struct {
	root    string        // of the module
	seed    uint64        // of all random choices
	limit   time.Duration // how long faults are made
	nodes   int           // that found the cluster; a further one joins and leaves
	groups  int
	sharded bool     // groups are placed on some of the nodes, and reshards run throughout
	faults  []string // by name
	old     string   // another coordd, which some nodes run; or ""
	mixed   bool     // old is built from oldRelease
	record  string   // file that a line about the run is appended to; or ""

	oldRelease build.Release // the one that old is
}

// parse reads the command line.
func parse(args []string) (c config, err error) {
	f := flag.NewFlagSet("torture", flag.ContinueOnError)
	f.Usage = func() {
		fmt.Fprintf(f.Output(), "go run ./integration/torture [flags]\n\n")
		f.PrintDefaults()
		fmt.Fprintf(f.Output(), "\nFaults:\n%s", listFaults())
	}
	f.Uint64Var(&c.seed, "seed", uint64(time.Now().UnixNano()), "`number` that all random choices come from")
	minutes := f.Float64("minutes", 1, "how long faults are made")
	f.IntVar(&c.nodes, "nodes", 0, "how many nodes found the cluster (default 3, or 5 with --sharded)")
	f.BoolVar(&c.sharded, "sharded", false, "place each group on 3 nodes or more, and reshard throughout the run")
	f.IntVar(&c.groups, "groups", 1, "how many groups hold keys")
	faults := f.String("faults", "", "`names` of the faults to be made, with commas (default: all)")
	f.StringVar(&c.old, "old", "", "like --mixed, with the `path` of the old binary")
	f.BoolVar(&c.mixed, "mixed", false, "mix in the latest release, upgrade and roll back nodes, and finish the upgrade after two thirds of the run")
	out := f.String("out", "", "`directory` for histories, logs and pictures of a failure (default: a temporary one)")
	f.StringVar(&c.record, "record", "", "`file` that a line of JSON about the run is appended to")
	if err := f.Parse(args); err != nil {
		return c, err
	}
	if f.NArg() > 0 {
		return c, fmt.Errorf("%q is no flag", f.Arg(0))
	}
	releases := build.Releases()
	c.oldRelease = releases[len(releases)-1]
	c.limit = time.Duration(*minutes * float64(time.Minute))
	if *faults != "" {
		c.faults = strings.Split(*faults, ",")
	}
	if *out != "" {
		os.Setenv("COORDD_ARTIFACTS", *out)
	}
	if c.root, err = cluster.ModuleRoot(); err != nil {
		return c, err
	}
	return c, c.validate()
}

// validate names what is wrong, and gives the faults that are not named.
func (c *config) validate() error {
	if c.sharded {
		if c.nodes = cmp.Or(c.nodes, 5); c.nodes <= minReplicas {
			return fmt.Errorf("--sharded needs more than %d nodes", minReplicas)
		}
	}
	if c.nodes = cmp.Or(c.nodes, 3); c.nodes < 3 {
		return fmt.Errorf("--nodes %d: torture needs 3 nodes or more", c.nodes)
	}
	if c.mixed && c.old != "" {
		return errors.New("--mixed builds the old binary itself: leave out --old")
	}
	if len(c.faults) == 0 {
		for _, f := range faults() {
			if why := f.missing(c); why == "" {
				c.faults = append(c.faults, f.name)
			} else {
				fmt.Printf("NOT RUN: %s: %s\n", f.name, why)
			}
		}
	}
	for _, name := range c.faults {
		f := faultNamed(name)
		if f == nil {
			return fmt.Errorf("--faults %s: the names are\n%s", name, listFaults())
		}
		if why := f.missing(c); why != "" {
			return fmt.Errorf("--faults %s: %s", name, why)
		}
	}
	return nil
}
