package integration

import (
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

const loadClockTick = 20 * time.Millisecond

// A loadClock measures time without the delays that the machine imposes on every
// process. Each tick is a sleep and an fsync, and counts as the sleep alone. Use
// it for upper bounds: it follows real time on an idle machine and slows down
// when the scheduler or the disk does.
type loadClock struct {
	ticks atomic.Int64
	stall atomic.Int64
}

// startLoadClock starts a clock that runs until the test ends.
func startLoadClock(t *testing.T) *loadClock {
	t.Helper()
	probe, err := os.OpenFile(filepath.Join(t.TempDir(), "probe"), os.O_CREATE|os.O_WRONLY|os.O_SYNC, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	c := &loadClock{}
	var running sync.WaitGroup
	running.Go(func() {
		defer probe.Close()
		for t.Context().Err() == nil {
			began := time.Now()
			time.Sleep(loadClockTick)
			if _, err := probe.Write([]byte{0}); err != nil {
				t.Error(err)
				return
			}
			c.ticks.Add(1)
			c.stall.Store(max(c.stall.Load(), int64(time.Since(began)-loadClockTick)))
		}
	})
	t.Cleanup(running.Wait)
	return c
}

// elapsed is the time since the clock started.
func (c *loadClock) elapsed() time.Duration { return time.Duration(c.ticks.Load()) * loadClockTick }

// longestStall is the longest delay of a single tick, in real time.
func (c *loadClock) longestStall() time.Duration { return time.Duration(c.stall.Load()) }

// letRun gives a workload d on a loadClock, or until done reports true.
func letRun(t *testing.T, d time.Duration, done func() bool) {
	t.Helper()
	for clock := startLoadClock(t); clock.elapsed() < d && !done() && !t.Failed(); {
		time.Sleep(loadClockTick)
	}
}
