package raftfsm

import (
	"sync"
	"time"
)

// timeSource is a machine's pair of clocks.
type timeSource interface {
	wall() int64              // Unix ms; may step in either direction
	monotonic() time.Duration // since an arbitrary start
}

type systemClock struct{ start time.Time }

func (systemClock) wall() int64                { return time.Now().UnixMilli() }
func (c systemClock) monotonic() time.Duration { return time.Since(c.start) }

// span bounds a clock that runs at the rate of this node's monotonic clock: it reads
// between lo and hi microseconds more.
type span struct{ lo, hi int64 }

// measured returns the span of a clock that showed us microseconds at some moment
// between two readings of the monotonic clock.
func measured(us int64, before, after time.Duration) span {
	return span{us - after.Microseconds(), us - before.Microseconds()}
}

func (s span) clamp(us int64) int64 { return min(max(us, s.lo), s.hi) }

// clock is a node's estimate of a group's log time; the leader's stamps the entries.
// From feature version 2 on it advances with the monotonic clock. At version 1 it is the
// wall clock, or the latest stamp if that is later.
type clock struct {
	source timeSource // nil in a group that is read offline

	mu        sync.Mutex // guards all below
	last      int64      // ms; now never returns less
	base      int64      // log time minus the monotonic clock, in µs
	monotonic bool       // the group is at feature version 2 or later
	synced    bool       // base is current, not just a lower bound taken from old entries
}

// now returns the log time (ms) for the next entry.
func (c *clock) now() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.monotonic {
		c.last = max(c.last, c.microsLocked()/1000)
	} else {
		c.last = max(c.last, c.source.wall())
	}
	return c.last
}

func (c *clock) microsLocked() int64 { return c.base + c.source.monotonic().Microseconds() }

// micros returns log time in µs, and whether it is known to be current.
func (c *clock) micros() (us int64, synced bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.microsLocked(), c.synced && c.monotonic
}

// seen takes the stamp of an applied entry, and whether the group's time is monotonic.
func (c *clock) seen(ms int64, monotonic bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if monotonic && !c.monotonic {
		c.monotonic, c.last = true, ms // drops what the local wall clock contributed
	}
	c.last = max(c.last, ms)
	if monotonic && c.source != nil {
		c.base += max(0, ms*1000-c.microsLocked())
	}
}

// sync moves the estimate by the least amount that brings it into s.
func (c *clock) sync(s span) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.base, c.synced = s.clamp(c.base), true
}

// distance returns by how many ms log time plus offset (ms) must move to be in s.
func (c *clock) distance(offset int64, s span) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := c.base + offset*1000
	return (s.clamp(at) - at) / 1000
}
