// Package short decides which tests run under go test -short, as in "make test".
package short

import (
	"strings"
	"sync"
	"testing"
)

// kept has the names of the tests that have called Keep.
var kept sync.Map

// Skip skips a test under -short. It is for tests that take over a second of CPU time, wait for several
// seconds, or need more than Go. Where nearly all tests of a package start nodes, the helpers that start them call it.
func Skip(t testing.TB) {
	t.Helper()
	test, _, _ := strings.Cut(t.Name(), "/")
	if _, isKept := kept.Load(test); testing.Short() && !isKept {
		t.Skip("skipped by -short")
	}
}

// Keep makes a top-level test and its subtests run under -short, although their helpers call Skip.
func Keep(t testing.TB) { kept.Store(t.Name(), true) }
