package wait

import "time"

// ClosedWithin waits for at most limit, and reports whether ch was closed by then.
func ClosedWithin(ch <-chan struct{}, limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-ch:
		return true
	case <-timer.C:
		return false
	}
}

// ReturnsWithin calls f, and reports whether it returned within limit. Otherwise f goes on in the
// background. It is for I/O that cannot be interrupted, such as a write to a full pipe.
func ReturnsWithin(limit time.Duration, f func()) bool {
	returned := make(chan struct{})
	go func() {
		defer close(returned)
		f()
	}()
	return ClosedWithin(returned, limit)
}
