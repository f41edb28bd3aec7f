package main

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"time"
)

// config is what the command line decides.
type config struct {
	quick     bool           // a short run, to standard output
	scale     string         // series of growth, which are measured in place of all else; "": none
	run       *regexp.Regexp // selects rows and phases; nil: all
	rounds    int            // in the main benchmark, the minimum
	maxRounds int
	within    float64       // the precision at which a row stops, in percent
	turn      time.Duration // of one load on one system
	timeout   time.Duration // of one measurement; a slower one is given up and shown as missing
	budget    time.Duration // of all rows
	limit     time.Duration // of the whole run
	dir       string        // where the servers' data go; a new folder is made inside and removed at the end
	out       string        // the page that is written; "-" is standard output
	charts    string        // the folder of its pictures; "": none
	coordd    string        // the binary to measure; "": built from this tree
	redis8    string        // the server of Redis 8; "": not measured
	before    string        // a second coordd binary; "": none
	profile   string        // the file for a CPU profile, which is taken in place of all else; "": none
	failover  bool          // measured in place of all else
	slow      slowConfig
}

func main() {
	cfg, err := parseFlags(flag.CommandLine, os.Args[1:])
	if err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := bench(ctx, cfg); err != nil {
		fmt.Fprintln(os.Stderr, "bench:", err)
		os.Exit(1)
	}
}

// bench is the whole run: build, start, measure, write, stop.
func bench(ctx context.Context, cfg config) error {
	ctx, cancel := context.WithTimeout(ctx, cfg.limit)
	defer cancel()
	root, err := moduleRoot(ctx)
	if err != nil {
		return err
	}
	if err := cfg.choosePlaces(root); err != nil {
		return err
	}
	if err := os.MkdirAll(cfg.dir, 0o755); err != nil {
		return err
	}
	dir, err := os.MkdirTemp(cfg.dir, "run-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	binary := cfg.coordd
	if binary == "" {
		binary = filepath.Join(dir, "coordd")
		if err := build(ctx, root, "./cmd/coordd", binary); err != nil {
			return err
		}
	}
	if cfg.profile != "" {
		return profile(ctx, cfg, root, dir, binary)
	}
	if cfg.slow.on {
		return slow(ctx, cfg, root, dir, binary)
	}
	if cfg.failover {
		return failover(ctx, cfg, root, dir, binary)
	}
	if cfg.scale != "" {
		return scale(ctx, cfg, root, dir, binary)
	}
	return compare(ctx, cfg, root, dir, binary)
}

// choosePlaces fills in where data and pages go.
func (cfg *config) choosePlaces(root string) error {
	page := "RESULTS.md"
	if cfg.scale != "" {
		if _, err := chosenGrowths(cfg.scale); err != nil {
			return err
		}
		page = "SCALE-RESULTS.md"
	}
	if cfg.slow.on {
		page = "SLOW-RESULTS.md"
	}
	if cfg.failover {
		page = "FAILOVER.md"
	}
	cfg.dir = cmp.Or(cfg.dir, filepath.Join(root, "bench", "tmp"))
	cfg.out = cmp.Or(cfg.out, filepath.Join(root, "bench", page))
	if cfg.out != "-" {
		cfg.charts = filepath.Join(filepath.Dir(cfg.out), chartsDir)
	}
	return nil
}

// scale measures how cost grows.
func scale(ctx context.Context, cfg config, root, dir, binary string) error {
	chosen, err := chosenGrowths(cfg.scale)
	if err != nil {
		return err
	}
	rep := report{date: time.Now(), config: cfg, machine: readMachine(ctx, root, dir), results: newResults(1)}
	if rep.results.syncs, err = measureDisk(dir, syncsPerProbe); err != nil {
		return err
	}
	page, failed := measureGrowth(ctx, chosen, &rep, dir, binary, cfg.charts)
	if old := readFile(cfg.out); old != "" && len(chosen) < len(growths) {
		note := fmt.Sprintf("Measured separately on %s, on coordd %s.", rep.date.Format(time.DateOnly), cmp.Or(cfg.coordd, rep.machine.coordd))
		page = []byte(mergeSections(old, string(page), note))
	}
	return errors.Join(write(cfg.out, page), failed)
}

func write(file string, page []byte) error {
	if file == "-" {
		_, err := os.Stdout.Write(page)
		return err
	}
	fmt.Fprintln(os.Stderr, "written:", file)
	return os.WriteFile(file, page, 0o644)
}

// moduleRoot is the folder of go.mod, whatever folder bench is started from.
func moduleRoot(ctx context.Context) (string, error) {
	out, err := exec.CommandContext(ctx, "go", "env", "GOMOD").Output()
	if err != nil {
		return "", fmt.Errorf("go env GOMOD: %w", err)
	}
	file := strings.TrimSpace(string(out))
	if file == "" || file == os.DevNull {
		return "", errors.New("must be run inside coordd's repository")
	}
	return filepath.Dir(file), nil
}

// build makes a program of the module in dir, as a release is made.
func build(ctx context.Context, dir, program, binary string) error {
	cmd := exec.CommandContext(ctx, "go", "build", "-trimpath", "-ldflags", "-s -w", "-o", binary, program)
	cmd.Dir = dir
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("building %s in %s: %w\n%s", program, dir, err, out)
	}
	return nil
}
