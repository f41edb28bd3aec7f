// Package wait has sleeps and periodic loops that can be cancelled, and a wake-up signal.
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

// Every calls f once per interval, first after one interval, until ctx ends.
func Every(ctx context.Context, interval time.Duration, f func()) {
	for tick := time.Tick(interval); ; f() {
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// Until checks ok after each interval. It returns false if limit has passed or ctx has ended first.
func Until(ctx context.Context, limit, interval time.Duration, ok func() bool) bool {
	for end := time.Now().Add(limit); time.Now().Before(end) && Sleep(ctx, interval); {
		if ok() {
			return true
		}
	}
	return false
}

// Signal wakes the goroutine that receives from it. Notifications that it has not taken yet
// count as one.
type Signal chan struct{}

// NewSignal returns a Signal with no notification pending.
func NewSignal() Signal { return make(Signal, 1) }

// Notify never blocks.
func (s Signal) Notify() {
	select {
	case s <- struct{}{}:
	default:
	}
}
