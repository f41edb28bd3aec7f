// Package memory enforces maxmemory.
package memory

import (
	"context"
	"log/slog"
	"math"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"
)

// Limiter tells whether this process uses more memory than maxmemory allows.
//
// What counts is the memory of the process, all of it, and not the bytes of the
// keys: it is the machine that runs out, and buffers of clients, the log's
// entries in memory and snapshots on their way take as much of it as keys do.
// All nodes hold the same keys, so they come to the same verdict about the same
// time; that they may differ for moments is no harm, since each judges the
// commands of its own clients before the log.
//
// What is no longer in use but not yet collected does not count. How much that
// is nobody knows without collecting, so a collection is made when all together
// is more than the limit, at most a tenth of the time. Left to itself, Go would
// let garbage grow to the size of what is in use, and keep the room for it, so
// that the process took twice the limit: it is told to collect earlier.
type Limiter struct {
	log  *slog.Logger
	full atomic.Bool

	changed chan struct{} // capacity 1: there is another limit

	mu      sync.Mutex // guards the rest
	limit   uint64     // bytes; 0: none
	next    time.Time  // no collection before this
	gcLimit int64      // what the runtime was last told to stay below

	read       func() heap
	collect    func()
	setGCLimit func(bytes int64) // has the runtime stay below so much if it can
	now        func() time.Time
}

// heap is what the Go runtime says of its objects, in bytes.
type heap struct {
	live     uint64 // in use, as of the last collection
	all      uint64 // now, with those that nobody uses any more
	overhead uint64 // what is no object: stacks of goroutines, the runtime's own
}

// checkInterval is how often memory is looked at while there is a limit, and
// minGCInterval the shortest time between two collections.
const (
	checkInterval = 100 * time.Millisecond
	minGCInterval = time.Second
)

// NewLimiter returns a Limiter without a limit. collect forces a GC and setGCLimit sets
// the runtime's soft memory limit; both are nil if the node does not own the process.
func NewLimiter(log *slog.Logger, collect func(), setGCLimit func(bytes int64)) *Limiter {
	return &Limiter{
		log: log, changed: make(chan struct{}, 1), gcLimit: math.MaxInt64,
		read: readHeap, collect: collect, setGCLimit: setGCLimit, now: time.Now,
	}
}

// Full is asked by every connection.
func (l *Limiter) Full() bool { return l.full.Load() }

// SetLimit puts another limit in place, 0 for none. It does not wait: what the
// last collection has found decides until there is another.
func (l *Limiter) SetLimit(bytes uint64) {
	l.mu.Lock()
	l.limit, l.next = bytes, time.Time{}
	h := l.read()
	if h.live == 0 {
		h.live = h.all // nothing was ever collected
	}
	l.setFull(bytes > 0 && h.all > bytes && h.live > bytes, h)
	l.updateGCLimit(h)
	l.mu.Unlock()
	select {
	case l.changed <- struct{}{}:
	default:
	}
}

// Run looks at the memory until ctx ends.
func (l *Limiter) Run(ctx context.Context) {
	for {
		var tick <-chan time.Time
		if l.check() {
			tick = time.After(checkInterval)
		}
		select {
		case <-ctx.Done():
			return
		case <-l.changed:
		case <-tick:
		}
	}
}

// check judges anew; again says that there is a limit, so that it must be called
// again.
func (l *Limiter) check() (again bool) {
	l.mu.Lock()
	limit, h := l.limit, l.read()
	due := !l.now().Before(l.next)
	switch {
	case limit == 0 || h.all <= limit:
		l.setFull(false, h)
	case h.live > limit && !l.full.Load():
		l.setFull(true, h)
	case l.collect == nil:
		l.setFull(h.live > limit || h.live == 0, h) // live is 0 until the first GC
	case due:
		l.mu.Unlock() // others may set another limit meanwhile
		began := l.now()
		l.collect()
		took := l.now().Sub(began)
		l.mu.Lock()
		h = l.read()
		l.next = l.now().Add(max(minGCInterval, 9*took))
		l.setFull(l.limit > 0 && h.live > l.limit, h)
	}
	l.updateGCLimit(h)
	again = l.limit > 0
	l.mu.Unlock()
	return again
}

// updateGCLimit tells the runtime what to stay below: a quarter more than the limit, or
// than what is in use if that is more, since below that it would do nothing but
// collect. mu is held.
func (l *Limiter) updateGCLimit(h heap) {
	if l.setGCLimit == nil {
		return
	}
	gcLimit := int64(math.MaxInt64)
	if l.limit > 0 && l.limit < math.MaxInt64/2 {
		gcLimit = int64(max(l.limit, h.live)/4*5 + h.overhead)
	}
	if change := gcLimit - l.gcLimit; max(change, -change) > l.gcLimit/16 { // it halts the process for a moment
		l.gcLimit = gcLimit
		l.setGCLimit(gcLimit)
	}
}

// setFull notes the verdict, and tells the operator of a new one; mu is held.
func (l *Limiter) setFull(full bool, h heap) {
	if l.full.Swap(full) == full {
		return
	}
	if full {
		l.log.Warn("memory is short: writes that may make it grow are refused", "used", h.live, "maxmemory", l.limit)
	} else {
		l.log.Warn("there is memory again: all writes are taken", "used", h.live, "maxmemory", l.limit)
	}
}

func readHeap() heap {
	s := []metrics.Sample{
		{Name: "/gc/heap/live:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/released:bytes"}, {Name: "/memory/classes/heap/unused:bytes"},
	}
	metrics.Read(s)
	h := heap{live: s[0].Value.Uint64(), all: s[1].Value.Uint64(), overhead: s[2].Value.Uint64()}
	for _, heapClass := range []int{1, 3, 4, 5} {
		h.overhead -= min(h.overhead, s[heapClass].Value.Uint64())
	}
	return h
}
