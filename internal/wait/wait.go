// Package wait has sleeps and periodic loops that can be cancelled, and wake-up signals.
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

// IsClosed reports whether a channel on which nothing is sent has been closed.
func IsClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// ClosesWithin is IsClosed, but waits for up to d.
func ClosesWithin(c <-chan struct{}, d time.Duration) bool {
	select {
	case <-c:
		return true
	case <-time.After(d):
		return false
	}
}
