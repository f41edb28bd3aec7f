package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"time"
)

// parseFlags reads the command line. The flag set decides what a syntax error does.
func parseFlags(flags *flag.FlagSet, args []string) (config, error) {
	cfg := config{}
	flags.BoolVar(&cfg.quick, "quick", false, "the rounds alone: one, of two thirds of the requests")
	flags.StringVar(&cfg.scale, "scale", "", "measure how cost grows instead: all, or some of "+strings.Join(growthNames(), ","))
	flags.IntVar(&cfg.rounds, "rounds", 5, "rounds; the page shows medians over them")
	flags.IntVar(&cfg.requests, "requests", 15_000, "requests of one measurement at -P 1 (ten times as many at -P 16)")
	flags.DurationVar(&cfg.timeout, "timeout", time.Minute, "limit of one measurement")
	flags.DurationVar(&cfg.budget, "budget", 25*time.Minute, "limit of all rounds; none begins that would take longer")
	flags.DurationVar(&cfg.limit, "limit", time.Hour, "limit of the whole run")
	flags.StringVar(&cfg.dir, "dir", "", "directory for the servers' data, on the disk to be measured (default bench/tmp)")
	flags.StringVar(&cfg.out, "out", "", "the page to write, - for standard output (default bench/RESULTS.md, or - with -quick, -coordd or -before)")
	flags.Func("coordd", "the coordd `binary` to measure (default: built from this tree)", binaryFlag(&cfg.coordd))
	flags.Func("redis8", "the redis-server `binary` of Redis 8 (default: its columns stay empty)", binaryFlag(&cfg.redis8))
	flags.BoolVar(&cfg.failover, "failover", false, "measure the loss of a leader instead; with -quick, three trials")
	flags.Func("before", "with -slow or -failover: a second coordd `binary` to compare with", binaryFlag(&cfg.before))
	cfg.slow.addFlags(flags)
	if err := flags.Parse(args); err != nil {
		return cfg, err
	}
	switch {
	case flags.NArg() > 0:
		return cfg, fmt.Errorf("unexpected argument %q", flags.Arg(0))
	case cfg.rounds < 1 || cfg.requests < 1 || cfg.slow.turn <= 0:
		return cfg, errors.New("-rounds, -requests and -turn must be positive")
	case cfg.slow.fsync < 0 || cfg.slow.rtt < 0 || cfg.slow.rate < 0:
		return cfg, errors.New("-fsync, -rtt and -rate must not be negative")
	case cfg.slow.on && cfg.scale != "", cfg.failover && (cfg.slow.on || cfg.scale != ""):
		return cfg, errors.New("-slow, -scale and -failover cannot be combined")
	case cfg.before != "" && !cfg.slow.on && !cfg.failover:
		return cfg, errors.New("-before needs -slow or -failover")
	case cfg.slow.on && cfg.quick:
		cfg.rounds, cfg.slow.turn = 3, cfg.slow.turn/3
	case cfg.quick:
		cfg.rounds, cfg.requests = 1, max(1, cfg.requests*2/3)
	}
	if cfg.quick || cfg.coordd != "" || cfg.before != "" {
		cfg.out = cmp.Or(cfg.out, "-")
	}
	return cfg, cfg.slow.checkUnused(flags)
}

func (c *slowConfig) addFlags(flags *flag.FlagSet) {
	flags.BoolVar(&c.on, "slow", false, "measure with slow disks and links instead; with -quick, three rounds of shorter turns")
	flags.DurationVar(&c.fsync, "fsync", 2*time.Millisecond, slowOnly+"time of one fsync")
	flags.DurationVar(&c.rtt, "rtt", time.Millisecond, slowOnly+"round trip between nodes")
	flags.DurationVar(&c.turn, "turn", 1200*time.Millisecond, slowOnly+"length of one load on one system")
	flags.IntVar(&c.rate, "rate", 1000, slowOnly+"SETs per second of the open loop; 0 skips it")
	flags.BoolVar(&c.etcd, "etcd", true, slowOnly+"compare with etcd")
	c.clients = []int{1, 50, 500}
	flags.Func("clients", slowOnly+"client `counts` of the closed loops (default 1,50,500)", func(list string) error {
		c.clients = nil
		for text := range strings.SplitSeq(list, ",") {
			n, err := strconv.Atoi(text)
			if err != nil || n < 1 {
				return fmt.Errorf("%q is not a positive number", text)
			}
			c.clients = append(c.clients, n)
		}
		return nil
	})
}

// slowOnly starts the usage text of a flag that only the slow profile reads.
const slowOnly = "with -slow: "

// checkUnused rejects flags that would be ignored.
func (c *slowConfig) checkUnused(flags *flag.FlagSet) (err error) {
	flags.Visit(func(f *flag.Flag) {
		if !c.on && strings.HasPrefix(f.Usage, slowOnly) {
			err = fmt.Errorf("-%s needs -slow", f.Name)
		}
	})
	return err
}

// binaryFlag stores an absolute path, because servers run in their own directories.
func binaryFlag(path *string) func(string) error {
	return func(name string) (err error) {
		if *path, err = filepath.Abs(name); err == nil {
			_, err = exec.LookPath(*path)
		}
		return err
	}
}
