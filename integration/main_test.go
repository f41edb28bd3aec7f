package integration

import (
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"runtime"
	"strconv"
	"sync"
	"syscall"
	"testing"
	"time"

	"coordd/internal/testing/testrig/cluster"
)

// buildDir is where this run of the tests builds the server.
func buildDir() string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("coordd-test-%d", os.Getpid()))
}

func TestMain(m *testing.M) {
	// Under nohup or in a background job, child processes would inherit that these signals are
	// ignored. A handler is not inherited.
	for _, sig := range []os.Signal{syscall.SIGHUP, syscall.SIGINT} {
		if signal.Ignored(sig) {
			signal.Notify(make(chan os.Signal, 1), sig)
		}
	}
	m.Run()
	os.RemoveAll(buildDir())
}

// build makes the server once for all tests.
var build = sync.OnceValues(func() (string, error) {
	if err := os.MkdirAll(buildDir(), 0o755); err != nil {
		return "", err
	}
	return cluster.Build("..", buildDir())
})

// slow leaves a test to make test-all: it takes more than a few seconds, or needs root,
// FUSE or software that may have to be installed.
func slow(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow test; run make test-all")
	}
}

// binary is the path of the server under test.
func binary(t testing.TB) string {
	t.Helper()
	if runtime.GOOS != "linux" {
		t.Skip("the process tests need Linux's /proc")
	}
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// seed is what the random choices of a test come from: $COORDD_SEED or the
// clock. It is printed with the test's log.
func seed(t testing.TB) uint64 {
	t.Helper()
	seed := uint64(time.Now().UnixNano())
	if text := os.Getenv("COORDD_SEED"); text != "" {
		var err error
		if seed, err = strconv.ParseUint(text, 10, 64); err != nil {
			t.Fatalf("COORDD_SEED: %v", err)
		}
	}
	t.Logf("COORDD_SEED=%d", seed)
	return seed
}

// copySparse copies a data directory to a new path without writing the zeros
// that make up most of each preallocated WAL segment.
func copySparse(to, from string) error {
	if out, err := exec.Command("cp", "-RT", "--sparse=always", from, to).CombinedOutput(); err != nil {
		return fmt.Errorf("cp: %w: %s", err, out)
	}
	return nil
}
