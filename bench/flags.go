package main

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"coordd/bench/internal/rounds"
)

// parseFlags reads the command line. The flag set decides what a syntax error does.
func parseFlags(flags *flag.FlagSet, args []string) (config, error) {
	cfg := config{}
	flags.BoolVar(&cfg.quick, "quick", false, "one round of the summary's rows")
	flags.StringVar(&cfg.scale, "scale", "", "measure how cost grows instead: all, or some of "+strings.Join(growthNames(), ","))
	flags.Func("run", mainOnly+"measure only the rows and phases whose names match `regexp`", func(expr string) (err error) {
		cfg.run, err = regexp.Compile(expr)
		return err
	})
	flags.IntVar(&cfg.rounds, "rounds", 5, "rounds; in the main benchmark, the minimum")
	flags.IntVar(&cfg.maxRounds, "max-rounds", 60, mainOnly+"maximum rounds of a row")
	flags.Float64Var(&cfg.within, "within", 7, mainOnly+"repeat a row until the 95% interval of its ratios is within this `percent`")
	flags.DurationVar(&cfg.budget, "budget", 16*time.Minute, mainOnly+"time for all rows; one that has used its share stops after the minimum rounds")
	flags.DurationVar(&cfg.turn, "turn", 1200*time.Millisecond, "length of one load on one system; in the main benchmark, one under 5/6 of it is repeated")
	flags.DurationVar(&cfg.timeout, "timeout", time.Minute, "limit of one measurement")
	flags.DurationVar(&cfg.limit, "limit", time.Hour, "limit of the whole run")
	flags.StringVar(&cfg.dir, "dir", "", "directory for the servers' data, on the disk to be measured (default bench/tmp)")
	flags.StringVar(&cfg.out, "out", "", "the page to write, - for standard output (default bench/RESULTS.md, or - with -quick, -run, -coordd or -before)")
	flags.Func("coordd", "the coordd `binary` to measure (default: built from this tree)", binaryFlag(&cfg.coordd))
	flags.Func("redis8", "the redis-server `binary` of Redis 8 (default: it is left out)", binaryFlag(&cfg.redis8))
	flags.BoolVar(&cfg.failover, "failover", false, "measure the loss of a leader instead; with -quick, three trials")
	flags.StringVar(&cfg.profile, "profile", "", mainOnly+"write a CPU profile of the summary's loads to `file` instead")
	flags.Func("before", "a second coordd `binary` to compare with", binaryFlag(&cfg.before))
	cfg.slow.addFlags(flags)
	if err := flags.Parse(args); err != nil {
		return cfg, err
	}
	if err := cmp.Or(cfg.checkUnused(flags), cfg.check()); err != nil {
		return cfg, err
	}
	switch {
	case cfg.slow.on && cfg.quick:
		cfg.rounds, cfg.turn = 3, cfg.turn/3
	case cfg.quick:
		cfg.rounds, cfg.maxRounds = 1, 1
	}
	if cfg.quick || cfg.run != nil || cfg.coordd != "" || cfg.before != "" {
		cfg.out = cmp.Or(cfg.out, "-")
	}
	return cfg, nil
}

func (cfg config) check() error {
	switch {
	case cfg.rounds < 1 || !(cfg.within > 0) || cfg.turn <= 0 || cfg.budget <= 0:
		return errors.New("-rounds, -within, -turn and -budget must be positive")
	case cfg.timeout <= cfg.turn:
		return errors.New("-timeout must be longer than -turn")
	case cfg.isMain() && cfg.maxRounds < cfg.rounds:
		return fmt.Errorf("-max-rounds %d is less than -rounds %d", cfg.maxRounds, cfg.rounds)
	case cfg.slow.fsync < 0 || cfg.slow.rtt < 0 || cfg.slow.rate < 0:
		return errors.New("-fsync, -rtt and -rate must not be negative")
	case cfg.slow.on && cfg.scale != "", cfg.failover && (cfg.slow.on || cfg.scale != ""):
		return errors.New("-slow, -scale and -failover cannot be combined")
	case cfg.profile != "" && (cfg.before != "" || cfg.run != nil || cfg.quick):
		return errors.New("-profile cannot be combined with -before, -run or -quick")
	case cfg.before != "" && cfg.scale != "":
		return errors.New("-before and -scale cannot be combined")
	case cfg.run != nil && len(chosenRows(cfg))+len(chosenPhases(cfg)) == 0:
		var names []string
		for _, r := range slices.Concat(primaryRows(), secondaryRows()) {
			names = append(names, r.name)
		}
		for _, p := range phases {
			names = append(names, p.name)
		}
		return fmt.Errorf("-run %q selects nothing. The WAITAOF rows need -redis8. The names are:\n  %s", cfg.run, strings.Join(names, "\n  "))
	}
	return nil
}

func (cfg config) isMain() bool { return !cfg.slow.on && !cfg.failover && cfg.scale == "" }

func (cfg config) rule() rounds.Rule {
	return rounds.Rule{Min: cfg.rounds, Max: cfg.maxRounds, Within: cfg.within / 100}
}

// selects reports whether a row or phase of the main benchmark is measured.
func (cfg config) selects(name string, primary bool) bool {
	if cfg.run != nil {
		return cfg.run.MatchString(name)
	}
	return primary || !cfg.quick
}

func (c *slowConfig) addFlags(flags *flag.FlagSet) {
	flags.BoolVar(&c.on, "slow", false, "measure with slow disks and links instead; with -quick, three rounds of shorter turns")
	flags.DurationVar(&c.fsync, "fsync", 2*time.Millisecond, slowOnly+"time of one fsync")
	flags.DurationVar(&c.rtt, "rtt", time.Millisecond, slowOnly+"round trip between nodes")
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

// These start the usage text of a flag that only one benchmark reads.
const (
	mainOnly = "main benchmark: "
	slowOnly = "with -slow: "
)

// checkUnused rejects arguments that would be ignored.
func (cfg config) checkUnused(flags *flag.FlagSet) (err error) {
	if flags.NArg() > 0 {
		return fmt.Errorf("unexpected argument %q", flags.Arg(0))
	}
	flags.Visit(func(f *flag.Flag) {
		switch {
		case !cfg.slow.on && strings.HasPrefix(f.Usage, slowOnly):
			err = fmt.Errorf("-%s needs -slow", f.Name)
		case !cfg.isMain() && strings.HasPrefix(f.Usage, mainOnly):
			err = fmt.Errorf("-%s cannot be combined with -slow, -scale or -failover", f.Name)
		case f.Name == "turn" && (cfg.failover || cfg.scale != ""):
			err = errors.New("-turn cannot be combined with -scale or -failover")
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
