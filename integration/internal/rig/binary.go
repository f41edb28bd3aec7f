package rig

import (
	"fmt"
	"os"
	"os/signal"
	"path/filepath"
	"runtime"
	"sync"
	"syscall"
	"testing"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testrig/cluster"
)

// buildDir is where this run of the tests builds the server.
func buildDir() string {
	return filepath.Join(os.TempDir(), fmt.Sprintf("coordd-test-%d", os.Getpid()))
}

// Main is the TestMain of a package that calls Binary.
func Main(m *testing.M) {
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
	root, err := cluster.ModuleRoot()
	if err != nil {
		return "", err
	}
	return cluster.Build(root, buildDir())
})

// Binary returns the path of the server under test. Under -short it skips a test that has not called short.Keep.
func Binary(t testing.TB) string {
	t.Helper()
	short.Skip(t)
	if runtime.GOOS != "linux" {
		t.Skip("the process tests need Linux's /proc")
	}
	path, err := build()
	if err != nil {
		t.Fatal(err)
	}
	return path
}
