package cluster

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"coordd/internal/testing/short"
)

// Require returns the path of a program. If it is missing the test fails.
// Under go test -short it skips the test.
func Require(t T, program, debianPackage string) string {
	t.Helper()
	if test, ok := t.(testing.TB); ok {
		short.Skip(test)
	}
	path, err := exec.LookPath(program)
	if err != nil {
		t.Fatalf("%s is missing: run make test-deps, or install the package %s", program, debianPackage)
	}
	return path
}

// StartRedis runs a real redis-server, in memory only, and returns its
// address.
func StartRedis(t T) string {
	t.Helper()
	addr, _ := SpawnRedis(t)
	return addr
}

// SpawnRedis runs a real redis-server with further settings, as
// "--appendonly", "yes", and returns its address and its process.
func SpawnRedis(t T, args ...string) (string, *Process) {
	t.Helper()
	path := Require(t, "redis-server", "redis-server")
	port, dir := FreePorts(t, 1), t.TempDir()
	addr := fmt.Sprintf("127.0.0.1:%d", port)
	p := Spawn(t, Spec{Name: "redis-server", Path: path, Dir: dir, Args: append([]string{
		"--port", fmt.Sprint(port), "--bind", "127.0.0.1", "--save", "", "--appendonly", "no", "--dir", dir,
	}, args...)}, filepath.Join(dir, "redis.log"))
	Poll(t, ReadyWithin, "redis-server to answer", func() error {
		if !p.Running() {
			t.Fatalf("redis-server ended:\n%s", p.Output())
		}
		_, err := Do(addr, "PING")
		return err
	})
	return addr, p
}

// CondaPython returns the Python with the current redis-py that make test-deps installs.
func CondaPython(t T) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	python := filepath.Join(cache, "coordd", "python", "bin", "python")
	if _, err := os.Stat(python); err != nil {
		t.Fatalf("run make test-deps with micromamba installed: %v", err)
	}
	return python
}
