// Package testwait lets a test wait for a condition.
package testwait

import (
	"testing"
	"time"
)

const (
	timeout  = time.Minute // enough for a busy machine
	interval = 5 * time.Millisecond
)

// Until polls ok until it is true. After a minute it ends the test with a message that includes what.
func Until(t testing.TB, what string, ok func() bool) {
	t.Helper()
	Within(t, timeout, what, ok)
}

// Within is Until for a test that asserts a time limit.
func Within(t testing.TB, limit time.Duration, what string, ok func() bool) {
	t.Helper()
	// The pause grows, so that on a busy machine the polling does not starve what it waits for.
	for began := time.Now(); !ok(); time.Sleep(max(interval, time.Since(began)/50)) {
		if time.Since(began) > limit {
			t.Fatalf("not within %v: %s", limit, what)
		}
	}
}
