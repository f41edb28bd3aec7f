package monitor

import (
	"context"
	"math/bits"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"coordd/internal/wait"
)

// CPUState says whether a node has the CPU time to lead. It is "" between the two states.
type CPUState string

// The states. They are far apart, so that leadership stays put while all nodes are busy.
const (
	CPUSpare   CPUState = "spare"
	CPUStarved CPUState = "starved"
)

const (
	// sampleInterval is no multiple of a cgroup's period, so that samples fall into its throttled part.
	sampleInterval = 170 * time.Millisecond

	// A state needs so many of the last 16 scheduling delays beyond its limit.
	starvedDelay, starvedSamples = 15 * time.Millisecond, 11
	spareDelay, spareSamples     = 4 * time.Millisecond, 14

	minHoldDown, maxHoldDown = time.Minute, time.Hour
)

// CPU measures how long this process's goroutines wait to be scheduled.
type CPU struct {
	mu         sync.Mutex // guards all below
	slow, fast uint16     // a bit for each recent sample
	holdDown   time.Duration
	heldUntil  time.Time
}

// Run samples until ctx ends. yield is runtime.Gosched outside tests. A node that owns its process
// and gets CPU time is busy with its clients, who would follow the leader, and is not starved.
func (c *CPU) Run(ctx context.Context, ownsProcess bool, yield func()) {
	for {
		began, used := time.Now(), cpuTime()
		if !wait.Sleep(ctx, sampleInterval) {
			return
		}
		if !ownsProcess {
			yield() // a timer's goroutine skips the run queue, where the host's goroutines are
		}
		took := time.Since(began)
		c.add(took-sampleInterval, ownsProcess && cpuTime()-used > took/2)
	}
}

func cpuTime() time.Duration {
	var usage unix.Rusage
	_ = unix.Getrusage(unix.RUSAGE_SELF, &usage) // fails only for invalid arguments
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

func (c *CPU) add(delay time.Duration, ownLoad bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.slow, c.fast = c.slow<<1, c.fast<<1
	if delay < spareDelay {
		c.fast++
	} else if delay > starvedDelay && !ownLoad {
		c.slow++
	}
}

// Starved reports whether the process has been starved for about the last two seconds.
func (c *CPU) Starved() bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	return bits.OnesCount16(c.slow) >= starvedSamples
}

// HoldDown makes this node report CPUStarved for a while, since its load may return with the
// leadership. The time doubles if that happens.
func (c *CPU) HoldDown() {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch since := time.Since(c.heldUntil); {
	case since > c.holdDown:
		c.holdDown = minHoldDown
	case since > 0:
		c.holdDown = min(2*c.holdDown, maxHoldDown)
	}
	c.heldUntil = time.Now().Add(c.holdDown)
}

func (c *CPU) state() CPUState {
	starved := c.Starved()
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case starved || time.Now().Before(c.heldUntil):
		return CPUStarved
	case bits.OnesCount16(c.fast) >= spareSamples:
		return CPUSpare
	}
	return ""
}
