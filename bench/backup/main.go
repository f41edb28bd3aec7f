// Backup compares coordd's backup and restore with Redis's SAVE and load, and measures write
// latency during backups. Times are medians of three runs.
//
//	go run ./bench/backup -coordd ./coordd -redis redis-server
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"slices"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/launch"
)

type benchmark struct {
	coordd, redis string // binaries
	dir           string
	keys          int
	window        time.Duration
}

func main() {
	var b benchmark
	flag.StringVar(&b.coordd, "coordd", "./coordd", "coordd binary")
	flag.StringVar(&b.redis, "redis", "redis-server", "Redis binary")
	flag.IntVar(&b.keys, "keys", 1_000_000, "number of string keys, with values of about 100 bytes")
	flag.DurationVar(&b.window, "window", 5*time.Second, "minimum duration of each latency measurement")
	flag.Parse()
	if err := b.run(); err != nil {
		fmt.Fprintln(os.Stderr, "backup:", err)
		os.Exit(1)
	}
}

func (b *benchmark) run() (err error) {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt)
	defer stop()
	if b.dir, err = os.MkdirTemp("", "bench-backup"); err != nil {
		return err
	}
	defer os.RemoveAll(b.dir)
	fmt.Printf("| %d keys | result |\n|---|---|\n", b.keys)
	if err := b.measureRedis(ctx); err != nil {
		return err
	}
	return b.measureCoordd(ctx)
}

func (b *benchmark) measureRedis(ctx context.Context) error {
	command := func(addr, _ string) []string {
		return []string{b.redis, "--dir", b.dir, "--bind", "127.0.0.1", "--port", launch.Port(addr), "--save", ""}
	}
	if err := b.withServer(ctx, command, 0, func(db *redis.Client) error {
		if err := fill(ctx, db, b.keys); err != nil {
			return err
		}
		return timed("Redis SAVE", func(int) error { return db.Save(ctx).Err() })
	}); err != nil {
		return err
	}
	return errors.Join(printSize("RDB file", filepath.Join(b.dir, "dump.rdb")),
		timed("Redis start, load and exit", func(int) error { return b.withServer(ctx, command, b.keys, nil) }))
}

func (b *benchmark) measureCoordd(ctx context.Context) error {
	file := filepath.Join(b.dir, "coordd.backup")
	if err := b.withServer(ctx, b.serve("source"), 0, func(db *redis.Client) error {
		if err := errors.Join(fill(ctx, db, b.keys), db.Save(ctx).Err()); err != nil { // SAVE waits for running snapshots
			return err
		}
		backup := func() error { return b.tool(ctx, "backup", "--addr", db.Options().Addr, file) }
		if err := timed("coordd backup", func(int) error { return backup() }); err != nil {
			return err
		}
		idle := func() error { time.Sleep(b.window); return nil }
		return errors.Join(b.writeLatency(ctx, db, "without a backup", idle), b.writeLatency(ctx, db, "during backups", backup))
	}); err != nil {
		return err
	}
	if err := errors.Join(printSize("backup file", file), timed("coordd restore", func(run int) error {
		return b.tool(ctx, "restore", "--dir", filepath.Join(b.dir, fmt.Sprint(run)), file)
	})); err != nil {
		return err
	}
	return timed("coordd start, load and exit", func(run int) error { return b.withServer(ctx, b.serve(fmt.Sprint(run)), b.keys, nil) })
}

func (b *benchmark) serve(dir string) commandLine {
	return func(addr, peerAddr string) []string {
		return []string{b.coordd, "--dir", filepath.Join(b.dir, dir), "--addr", addr, "--peer-addr", peerAddr}
	}
}

func (b *benchmark) tool(ctx context.Context, args ...string) error {
	if output, err := exec.CommandContext(ctx, b.coordd, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("coordd %s: %w: %s", args[0], err, output)
	}
	return nil
}

func timed(name string, f func(run int) error) error {
	var times [3]time.Duration
	for run := range times {
		began := time.Now()
		if err := f(run); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		times[run] = time.Since(began)
	}
	slices.Sort(times[:])
	fmt.Printf("| %s | %.2f s |\n", name, times[1].Seconds())
	return nil
}

func printSize(name, path string) error {
	info, err := os.Stat(path)
	if err == nil {
		fmt.Printf("| %s | %.1f MB |\n", name, float64(info.Size())/1e6)
	}
	return err
}
