// Package short lets a test do less under go test -short, and says so in its log.
package short

import "testing"

// Run reports whether t must do less. internal/tools/once.sh looks for the line that it then logs, so that CI
// runs the test again in full.
func Run(t testing.TB) bool {
	t.Helper()
	if testing.Short() {
		t.Log("SHORTENED by -short")
	}
	return testing.Short()
}

// Skip skips a test under -short, and so leaves it out of "make test". It is for tests that take over a second
// of CPU time, wait for several seconds, or need more than Go.
func Skip(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("skipped by -short")
	}
}
