// Package redistest runs real Redis and Valkey servers for tests and benchmarks.
package redistest

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testport"
	"coordd/resp"
)

// Server is a build that "make redis" installs, as a path within the cache directory.
type Server string

// The Redis 7.4 that most tests compare with is found on PATH.
const (
	Redis72 Server = "redis-7.2/bin/redis-server"
	Redis8  Server = "redis-8.8/bin/redis-server"
	Valkey9 Server = "valkey-9/bin/valkey-server"
)

// String returns the product and version, such as "redis-8.8".
func (s Server) String() string {
	name, _, _ := strings.Cut(string(s), "/")
	return name
}

// Path returns the server's executable.
func (s Server) Path() (string, error) {
	cache := os.Getenv("XDG_CACHE_HOME")
	if cache == "" {
		cache = filepath.Join(os.Getenv("HOME"), ".cache")
	}
	path, err := exec.LookPath(filepath.Join(cache, "coordd", string(s)))
	if err != nil {
		return "", fmt.Errorf(`%s is not installed ("make redis" installs it with micromamba): %w`, s, err)
	}
	return path, nil
}

// Start runs a server as StartProgram does. A missing server fails the test, or skips
// it if there is no micromamba to install it with.
func Start(t testing.TB, s Server, args ...string) string {
	t.Helper()
	short.Skip(t)
	path, err := s.Path()
	if err != nil {
		if _, noInstaller := exec.LookPath("micromamba"); noInstaller != nil {
			t.Skip(err)
		}
		t.Fatal(err)
	}
	return StartProgram(t, path, args...)
}

// StartProgram runs a server without persistence on a free loopback port until the test
// ends, and returns its address. args come first on its command line. Under -short it skips the test.
func StartProgram(t testing.TB, program string, args ...string) string {
	t.Helper()
	short.Skip(t)
	host, port := "127.0.0.1", strconv.Itoa(testport.Free(t, 1))
	addr := net.JoinHostPort(host, port)
	cmd := exec.Command(program, slices.Concat(args, []string{"--port", port, "--bind", host,
		"--save", "", "--appendonly", "no", "--dir", t.TempDir()})...)
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	exited := make(chan struct{})
	go func() {
		cmd.Wait()
		close(exited)
	}()
	t.Cleanup(func() {
		cmd.Process.Kill()
		<-exited
	})
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	for !answers(ctx, addr) {
		select {
		case <-exited:
			t.Fatalf("%s on %s has exited: %v", program, addr, cmd.ProcessState)
		case <-ctx.Done():
			t.Fatalf("%s on %s does not answer", program, addr)
		case <-time.After(10 * time.Millisecond):
		}
	}
	return addr
}

func answers(ctx context.Context, addr string) bool {
	c, err := resp.Dial(ctx, addr)
	if err != nil {
		return false
	}
	defer c.Close()
	c.Timeout = time.Second
	r, err := c.Do("PING")
	return err == nil && r.Str == "PONG"
}
