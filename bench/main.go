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
	"strings"
	"syscall"
	"time"
)

// config is what the command line decides.
type config struct {
	quick    bool          // the rounds alone: one, of two thirds of the requests
	scale    string        // series of growth, which are measured in place of all else; "": none
	rounds   int           // how often everything is measured; figures are medians over rounds
	requests int           // requests of one measurement at -P 1; at -P 16 ten times as many
	timeout  time.Duration // of one measurement; a slower one is given up and shown as missing
	budget   time.Duration // of all rounds; no round begins that would take longer
	limit    time.Duration // of the whole run
	dir      string        // where the servers' data go; a new folder is made inside and removed at the end
	out      string        // the page that is written; "-" is standard output
	charts   string        // the folder of its pictures; "": none
	coordd   string        // the binary to measure; "": built from this tree
	redis8   string        // the server of Redis 8; "": not measured
	before   string        // a second coordd binary; "": none
	failover bool          // measured in place of all else
	slow     slowConfig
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
	if rep.results.syncs, err = measureDisk(dir, syncsPerRound); err != nil {
		return err
	}
	page, failed := measureGrowth(ctx, chosen, &rep, dir, binary, cfg.charts)
	if old := readFile(cfg.out); old != "" && len(chosen) < len(growths) {
		note := fmt.Sprintf("Measured separately on %s, on coordd %s.", rep.date.Format(time.DateOnly), cmp.Or(cfg.coordd, rep.machine.coordd))
		page = []byte(mergeSections(old, string(page), note))
	}
	return errors.Join(write(cfg.out, page), failed)
}

// compare measures coordd beside the others.
func compare(ctx context.Context, cfg config, root, dir, binary string) error {
	if err := findPeers(); err != nil {
		return err
	}
	have := programs{coordd: binary, redis8: cfg.redis8, etcdLoad: filepath.Join(dir, "etcd-load"), kvdb: filepath.Join(dir, "kvdb")}
	if err := build(ctx, filepath.Join(root, "bench", "etcd"), ".", have.etcdLoad); err != nil {
		return err
	}
	if err := build(ctx, filepath.Join(root, "bench", "uhaha"), kvdb, have.kvdb); err != nil {
		return err
	}
	rep := report{date: time.Now(), config: cfg, machine: readMachine(ctx, root, dir)}
	if cfg.redis8 != "" {
		rep.machine.redis8 = parseRedisVersion(output(ctx, root, cfg.redis8, "--version"))
	}
	if err := rep.measureRounds(ctx, dir, have); err != nil {
		return err
	}
	if !cfg.quick {
		rep.measurePhases(ctx, dir, binary)
	}
	if cfg.charts != "" {
		if err := rep.writeCharts(cfg.charts); err != nil {
			return err
		}
	}
	if err := write(cfg.out, rep.render()); err != nil {
		return err
	}
	return rep.results.failed()
}

// measureRounds has all systems up at once.
func (r *report) measureRounds(ctx context.Context, dir string, have programs) error {
	systems, err := startAll(ctx, dir, have)
	defer func() { stopAll(systems) }() // the next phase wants the machine alone
	if err != nil {
		return err
	}
	if r.results, err = run(ctx, r.config, dir, systems); err != nil {
		return err
	}
	r.memory = peakMemory(systems)
	return nil
}

// measurePhases does what has the machine for itself. A phase that fails is
// recorded, and the next begins.
func (r *report) measurePhases(ctx context.Context, dir, binary string) {
	for _, phase := range []struct {
		name string
		run  func(dir string) error
	}{
		{"1,000,000 keys", func(dir string) (err error) { r.large, err = measureLarge(ctx, dir, binary); return err }},
		{"snapshots and 50 clients", func(dir string) (err error) { r.crowd, err = measureCrowd(ctx, dir, binary); return err }},
		{"snapshots and a single client", func(dir string) (err error) { r.pauses, err = measurePauses(ctx, dir, binary); return err }},
	} {
		began, phaseDir := time.Now(), filepath.Join(dir, "phase")
		if err := phase.run(phaseDir); err != nil {
			r.results.failures = append(r.results.failures, fmt.Sprintf("%s: %v", phase.name, err))
		}
		fmt.Fprintf(os.Stderr, "%s: %s\n", phase.name, time.Since(began).Round(time.Second))
		_ = os.RemoveAll(phaseDir) // makes room on the disk; what is left goes with dir
	}
}

func write(file string, page []byte) error {
	if file == "-" {
		_, err := os.Stdout.Write(page)
		return err
	}
	fmt.Fprintln(os.Stderr, "written:", file)
	return os.WriteFile(file, page, 0o644)
}

func findPeers() error {
	for _, name := range []string{"redis-server", "redis-benchmark", "etcd"} {
		if _, err := exec.LookPath(name); err != nil {
			return fmt.Errorf("%s is not installed (Debian, Ubuntu: apt-get install redis-server redis-tools etcd-server)", name)
		}
	}
	return nil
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
