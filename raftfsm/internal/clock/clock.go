// Package clock estimates a group's log time from a machine's clocks and other nodes' reports.
package clock

import (
	"sync"
	"time"
)

// Source is a machine's pair of clocks.
type Source interface {
	Wall() int64              // Unix ms; may step in either direction
	Monotonic() time.Duration // since an arbitrary start
}

// System is the real Source.
type System struct{ Start time.Time }

// Wall implements Source.
func (System) Wall() int64 { return time.Now().UnixMilli() }

// Monotonic implements Source.
func (c System) Monotonic() time.Duration { return time.Since(c.Start) }

// Span bounds a clock that runs at the rate of this node's monotonic clock: it reads between Lo
// and Hi microseconds more.
type Span struct{ Lo, Hi int64 }

// Measured returns the span of a clock that showed us microseconds at some moment between two
// readings of the monotonic clock.
func Measured(us int64, before, after time.Duration) Span {
	return Span{us - after.Microseconds(), us - before.Microseconds()}
}

func (s Span) clamp(us int64) int64 { return min(max(us, s.Lo), s.Hi) }

// Log is a node's estimate of a group's log time; the leader's stamps the entries. It advances
// with the monotonic clock.
type Log struct {
	Source Source // nil in a group that is read offline

	mu     sync.Mutex // guards all below
	last   int64      // ms; Now never returns less
	base   int64      // log time minus the monotonic clock, in µs
	synced bool       // base is current, not just a lower bound taken from old entries
}

// Now returns the log time (ms) for the next entry.
func (c *Log) Now() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = max(c.last, c.microsLocked()/1000)
	return c.last
}

func (c *Log) microsLocked() int64 { return c.base + c.Source.Monotonic().Microseconds() }

// Micros returns log time in µs, and whether it is known to be current.
func (c *Log) Micros() (us int64, synced bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.microsLocked(), c.synced
}

// Observe takes the stamp of an applied entry.
func (c *Log) Observe(ms int64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.last = max(c.last, ms)
	if c.Source != nil {
		c.base += max(0, ms*1000-c.microsLocked())
	}
}

// Sync moves the estimate by the least amount that brings it into s.
func (c *Log) Sync(s Span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.base, c.synced = s.clamp(c.base), true
}

// Distance returns by how many ms log time plus offset (ms) must move to be in s.
func (c *Log) Distance(offset int64, s Span) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.base + offset*1000
	return (s.clamp(at) - at) / 1000
}
