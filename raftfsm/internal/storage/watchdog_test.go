package storage

import (
	"testing"
	"testing/synctest"
	"time"
)

// A write that takes as long as the limit has hung; one that ends before has not.
func TestWatchdog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		hung := make(chan time.Time, 2)
		began := time.Now()
		startWatchdog(realTimer, nil, func() { hung <- time.Now() })
		if took := (<-hung).Sub(began); took != stallLimit {
			t.Errorf("a write that hangs is noticed after %v", took)
		}
		w := startWatchdog(realTimer, nil, func() { hung <- time.Now() })
		time.Sleep(stallLimit - time.Millisecond)
		w.stop()
		time.Sleep(stallLimit)
		if len(hung) > 0 {
			t.Error("a write that has ended is taken for one that hangs")
		}
	})
}

// A process that was stopped for a minute in the middle of a write finds its timer
// over when it goes on, and may be stopped again before the disk has had its chance.
func TestWatchdogToleratesPauses(t *testing.T) {
	var pending []func()
	stopped := 0
	late := func(_ time.Duration, f func()) func() bool {
		pending = append(pending, f)
		return func() bool { stopped++; return true }
	}
	hung := false
	w := startWatchdog(late, nil, func() { hung = true })
	for pauses := 1; pauses < 10; pauses++ {
		pending[pauses-1]() // at once, as the process goes on
		if hung || len(pending) != pauses+1 {
			t.Fatalf("after %d pauses: hung %v with %d timers", pauses, hung, len(pending))
		}
	}
	w.stop() // the write is done
	if hung || stopped != 1 {
		t.Errorf("hung %v, %d timers stopped", hung, stopped)
	}
}
