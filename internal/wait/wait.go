// Package wait has a sleep that can be cancelled, and aligns periodic wake-ups.
package wait

import (
	"context"
	"time"
)

// Sleep waits for d. It returns false if ctx ended first.
func Sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// UntilTick returns the time until the clock's next multiple of interval. Goroutines that sleep
// for it wake together, which costs far less CPU time than waking one by one.
func UntilTick(interval time.Duration) time.Duration {
	now := time.Now()
	return now.Truncate(interval).Add(interval).Sub(now)
}
