package main

import (
	"bytes"
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"strconv"
	"time"

	"github.com/redis/go-redis/v9"
)

const timeout = time.Minute // of a start and of a reply

// server is a coordd or Redis process with its data directory.
type server struct {
	binary string
	args   func(*server) []string

	dir   string
	ports [2]string // for clients and peers
	cmd   *exec.Cmd // nil while stopped
	db    *redis.Client
}

// usage is memory in bytes, as the server and the kernel report it.
type usage struct{ used, rss float64 }

func coorddArgs(s *server) []string {
	return []string{"serve", "--dir", s.dir, "--addr", "127.0.0.1:" + s.ports[0], "--peer-addr", "127.0.0.1:" + s.ports[1]}
}

func redisArgs(s *server) []string {
	return []string{"--dir", s.dir, "--bind", "127.0.0.1", "--port", s.ports[0], "--save", ""}
}

// prepare picks free ports and creates the data directory.
func (s *server) prepare() (err error) {
	for i := range s.ports {
		ln, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return err
		}
		defer ln.Close()
		s.ports[i] = strconv.Itoa(ln.Addr().(*net.TCPAddr).Port)
	}
	s.dir, err = os.MkdirTemp("", "footprint")
	return err
}

// start runs the process and waits until it serves the given number of keys.
func (s *server) start(ctx context.Context, keys int) error {
	var output bytes.Buffer
	cmd := exec.Command(s.binary, s.args(s)...)
	cmd.Stdout, cmd.Stderr = &output, &output
	if err := cmd.Start(); err != nil {
		return err
	}
	addr := "127.0.0.1:" + s.ports[0]
	s.cmd, s.db = cmd, redis.NewClient(&redis.Options{Addr: addr, ReadTimeout: timeout, MaxRetries: -1})
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	for ; ctx.Err() == nil; time.Sleep(50 * time.Millisecond) {
		conn, err := net.Dial("tcp", addr) // go-redis would log each failed dial
		if err != nil {
			continue
		}
		conn.Close()
		if n, err := s.db.DBSize(ctx).Result(); err == nil && n == int64(keys) {
			return nil
		}
	}
	s.stop()
	return fmt.Errorf("waiting for a server with %d keys: %w\n%s", keys, ctx.Err(), &output)
}

func (s *server) stop() {
	if s.cmd != nil {
		_ = s.db.Close()
		_ = s.cmd.Process.Kill()
		_ = s.cmd.Wait()
		s.cmd = nil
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
	statm, err := os.ReadFile(fmt.Sprintf("/proc/%d/statm", s.cmd.Process.Pid))
	if err != nil {
		return u, err
	}
	var size, resident int
	_, err = fmt.Sscan(string(statm), &size, &resident)
	u.rss = float64(resident * os.Getpagesize())
	return u, err
}
