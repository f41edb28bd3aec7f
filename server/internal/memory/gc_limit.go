// Package memory sizes what a node keeps besides its data, and steers the GC by the size of the data.
// It refuses nothing: package evict compares that size with maxmemory.
package memory

import (
	"context"
	"math"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
)

const (
	gcLimitInterval = 100 * time.Millisecond
	// leastGarbage keeps a small node that is full from collecting continuously.
	leastGarbage = 16 << 20
)

// GCLimit sets the runtime's soft memory limit, so that garbage cannot double the footprint of a node
// that has a maxmemory.
type GCLimit struct {
	maxMemory atomic.Int64
	changed   wait.Signal // signals a new maxMemory
	read      func() heap
	set       func(bytes int64)
	current   int64 // the last value passed to set; used by Run only
}

// NewGCLimit returns a GCLimit for a node without a maxmemory. Only Run calls set.
func NewGCLimit(set func(bytes int64)) *GCLimit {
	return &GCLimit{changed: wait.NewSignal(), read: readHeap, set: set, current: math.MaxInt64}
}

// Configure takes the value of maxmemory; 0 means not set.
func (l *GCLimit) Configure(maxMemory int64) {
	l.maxMemory.Store(maxMemory)
	l.changed.Notify()
}

// Run keeps the soft limit up to date until ctx ends.
func (l *GCLimit) Run(ctx context.Context, activity *wait.Activity) {
	for {
		activity.Poll(ctx, gcLimitInterval, l.changed, l.update)
		select {
		case <-ctx.Done():
			return
		case <-l.changed:
		}
	}
}

// update allows a quarter more than maxmemory, or than the live heap if that is larger, which avoids
// continuous GC. It reports whether there is a limit.
func (l *GCLimit) update() (limited bool) {
	maxMemory, limit, least := l.maxMemory.Load(), int64(math.MaxInt64), int64(0)
	limited = maxMemory > 0 && maxMemory < math.MaxInt64/2
	if limited {
		h := l.read()
		least = h.live + h.unused + h.overhead + leastGarbage // the runtime counts gaps, which no GC removes
		limit = max(max(maxMemory, h.live)/4*5+h.overhead+leastGarbage, least+h.live/8)
	}
	change := limit - l.current
	if l.current < least || max(change, -change) > l.current/16 { // setting it stops the world
		l.current = limit
		l.set(limit)
	}
	return limited
}
