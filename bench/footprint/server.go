package main

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/bench/internal/launch"
)

const replyTimeout = time.Minute

// server is a coordd or Redis process with its data directory.
type server struct {
	binary string
	args   func(*server) []string

	dir     string
	addrs   []string        // for clients and peers
	process *launch.Process // nil while stopped
	db      *redis.Client
}

// usage is memory in bytes, as the server and the kernel report it.
type usage struct{ used, rss float64 }

func coorddArgs(s *server) []string {
	return []string{"serve", "--dir", filepath.Join(s.dir, "data"), "--addr", s.addrs[0], "--peer-addr", s.addrs[1]}
}

func redisArgs(s *server) []string {
	return []string{"--dir", s.dir, "--bind", "127.0.0.1", "--port", launch.Port(s.addrs[0]), "--save", ""}
}

// prepare picks free ports and creates the data directory.
func (s *server) prepare() (err error) {
	if s.addrs, err = launch.FreeAddrs(2); err != nil {
		return err
	}
	s.dir, err = os.MkdirTemp("", "footprint")
	return err
}

// start runs the process and waits until it serves the given number of keys.
func (s *server) start(ctx context.Context, keys int) (err error) {
	if s.process, err = launch.Start(s.binary, s.dir, exec.Command(s.binary, s.args(s)...)); err != nil {
		return err
	}
	s.db = redis.NewClient(&redis.Options{Addr: s.addrs[0], ReadTimeout: replyTimeout, MaxRetries: -1})
	return s.process.AwaitKeys(ctx, s.db, keys)
}

func (s *server) stop() {
	if s.process != nil {
		_ = s.db.Close()
		s.process.Kill()
		s.process = nil
	}
}

// fill creates the keys and lets the server become idle.
func (s *server) fill(ctx context.Context, c command, keys int) error {
	const batch = 1000
	for from := 0; from < keys; from += batch {
		pipe := s.db.Pipeline()
		for i := from; i < min(from+batch, keys); i++ {
			pipe.Do(ctx, append(command{c[0], fmt.Sprintf("key:%07d", i)}, c[1:]...)...)
		}
		if _, err := pipe.Exec(ctx); err != nil {
			return err
		}
	}
	time.Sleep(time.Second)
	return nil
}

func (s *server) restart(ctx context.Context, keys int) error {
	if err := s.db.Save(ctx).Err(); err != nil {
		return err
	}
	s.stop()
	return s.start(ctx, keys)
}

func (s *server) usage(ctx context.Context) (u usage, err error) {
	for range 2 { // a sync.Pool survives one GC
		if err := s.db.Do(ctx, "MEMORY", "PURGE").Err(); err != nil {
			return u, err
		}
	}
	info, err := s.db.InfoMap(ctx, "memory").Result()
	if err != nil {
		return u, err
	}
	if u.used, err = strconv.ParseFloat(info["Memory"]["used_memory"], 64); err != nil {
		return u, fmt.Errorf("reading used_memory: %w", err)
	}
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", s.process.Cmd.Process.Pid))
	if err != nil {
		return u, err
	}
	var size, resident int
	_, err = fmt.Sscan(string(statm), &size, &resident)
	u.rss = float64(resident * os.Getpagesize())
	return u, err
}
