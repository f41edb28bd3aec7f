// Package memory enforces maxmemory.
package memory

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"runtime/metrics"
	"sync"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
)

// Limiter reports whether the live heap of the process exceeds maxmemory.
//
// Client buffers and log entries count as well as keys, but see Exclude and AllowFor. Nodes may disagree,
// which is safe because each rejects commands before they reach the log.
//
// Garbage does not count. The Limiter forces a GC when the total heap is over the limit,
// for at most a tenth of the time, and sets the runtime's soft memory limit so that
// garbage cannot double the footprint.
//
// The heap says nothing about an embedded node. There the Limiter counts only EmptyNode,
// and the size of the data decides (evict.Evictor.DataFull).
type Limiter struct {
	log   *slog.Logger
	full  atomic.Bool
	spike atomic.Pointer[time.Time] // see NoteSpike

	changed   wait.Signal // signals a new limit
	collected wait.Signal // signals a new result of the GC, while the heap decides
	views     *FrozenViews

	mu      sync.Mutex // guards the rest
	limit   uint64     // bytes; 0: none
	next    time.Time  // no collection before this
	gcLimit int64      // last value passed to setGCLimit

	signalled uint64 // the live heap at the last signal of collected

	excluded struct{ live, bytes uint64 } // what exclude has returned at most, while the live heap was that

	exclude    func() uint64 // see Exclude
	evicting   func() bool   // see YieldTo
	read       func() heap
	collect    func()
	setGCLimit func(bytes int64)
	now        func() time.Time
}

// heap holds runtime memory statistics, in bytes.
type heap struct {
	live     uint64 // in use, as of the last collection
	all      uint64 // including garbage
	overhead uint64 // stacks and runtime metadata
}

const (
	checkInterval = 100 * time.Millisecond
	minGCInterval = time.Second
	// cacheGarbage keeps a small cache, which is always full, from collecting continuously.
	cacheGarbage = 16 << 20
)

// EmptyNode is the least memory, in bytes, that an embedded node counts as using. As in Redis,
// a limit such as "maxmemory 1" therefore refuses even the first write.
const EmptyNode = 64 << 10

// NewLimiter returns a Limiter without a limit. collect forces a GC and setGCLimit sets
// the runtime's soft memory limit; both are nil if the node does not own the process.
func NewLimiter(log *slog.Logger, collect func(), setGCLimit func(bytes int64)) *Limiter {
	read := readHeap
	if collect == nil {
		read, collect = func() heap { return heap{live: EmptyNode, all: EmptyNode} }, func() {}
	}
	return &Limiter{
		log: log, changed: wait.NewSignal(), collected: wait.NewSignal(), views: new(FrozenViews), gcLimit: math.MaxInt64,
		read: read, collect: collect, setGCLimit: setGCLimit, now: time.Now,
		evicting: func() bool { return false }, exclude: func() uint64 { return 0 },
	}
}

// YieldTo suspends the Limiter while evicting returns true: it is never full and forces no
// GC, but still bounds garbage. Call it before any other method.
func (l *Limiter) YieldTo(evicting func() bool) { l.evicting = evicting }

// Exclude keeps so many bytes of the heap from counting against the limit. Call it before any other method.
func (l *Limiter) Exclude(bytes func() uint64) { l.exclude = bytes }

// AllowFor keeps frozen views from making the Limiter full. Call it before any other method.
func (l *Limiter) AllowFor(views *FrozenViews) { l.views = views }

// exceeds reports whether the live heap is above the limit, which must be set. mu must be held.
func (l *Limiter) exceeds(h heap) bool { return l.views.count(h.live, l.limit) > l.limit }

// counted returns the heap with the excluded bytes as overhead. Those that were freed since the last GC
// are still part of its result. mu must be held.
func (l *Limiter) counted() heap {
	h := l.read()
	if h.live != l.excluded.live {
		l.excluded.live, l.excluded.bytes = h.live, 0
	}
	l.excluded.bytes = max(l.excluded.bytes, l.exclude())
	if h.all <= EmptyNode { // an embedded node does not measure
		return h
	}
	n := l.excluded.bytes
	without := func(bytes uint64) uint64 { return max(bytes-min(n, bytes), min(bytes, EmptyNode)) } // n is an estimate
	return heap{live: without(h.live), all: without(h.all), overhead: h.overhead + n/4*5}
}

// Full reports whether the limit is exceeded.
func (l *Limiter) Full() bool { return l.full.Load() }

// SetLimit sets the limit, 0 for none, and compares it with the result of the last GC.
func (l *Limiter) SetLimit(bytes uint64) {
	l.mu.Lock()
	l.limit, l.next, l.signalled = bytes, time.Time{}, 0
	l.views.ceiling.Store(0) // it is not kept up to date without a limit
	h := l.counted()
	if h.live == 0 {
		h.live = h.all // nothing was ever collected
	}
	l.setFull(bytes > 0 && h.all > bytes && l.exceeds(h) && !l.evicting(), h)
	l.updateGCLimit(h)
	l.mu.Unlock()
	l.changed.Notify()
}

// Run checks memory use until ctx ends.
func (l *Limiter) Run(ctx context.Context, activity *wait.Activity) {
	if l.views.DataSize != nil {
		var sampler sync.WaitGroup
		sampler.Go(func() { l.views.run(ctx, l.collected, l.live) })
		defer sampler.Wait()
	}
	for {
		activity.Poll(ctx, checkInterval, l.changed, l.check)
		select {
		case <-ctx.Done():
			return
		case <-l.changed:
		}
	}
}

// check updates Full and reports whether a limit is set.
func (l *Limiter) check() (again bool) {
	l.mu.Lock()
	limit, h := l.limit, l.counted()
	due := !l.now().Before(l.next)
	switch {
	case limit == 0 || h.all <= limit || l.evicting():
		l.setFull(false, h)
	case l.exceeds(h) && !l.full.Load():
		l.setFull(true, h)
	case due:
		l.mu.Unlock() // others may set another limit meanwhile
		began := l.now()
		l.collect()
		took := l.now().Sub(began)
		l.mu.Lock()
		h = l.counted()
		l.next = l.now().Add(max(minGCInterval, 9*took))
		l.setFull(l.limit > 0 && l.exceeds(h), h)
	}
	l.updateGCLimit(h)
	again = l.limit > 0
	if again && !l.evicting() && h.live != l.signalled {
		l.signalled = h.live
		l.collected.Notify()
	}
	l.mu.Unlock()
	return again
}

// updateGCLimit sets the soft limit to 125% of maxmemory, or of the live heap if that is
// larger, to avoid continuous GC. mu must be held.
func (l *Limiter) updateGCLimit(h heap) {
	if l.setGCLimit == nil {
		return
	}
	gcLimit := int64(math.MaxInt64)
	if l.limit > 0 && l.limit < math.MaxInt64/2 {
		gcLimit = int64(max(l.limit, h.live)/4*5 + h.overhead)
		if l.evicting() {
			gcLimit += cacheGarbage
		}
	}
	if change := gcLimit - l.gcLimit; max(change, -change) > l.gcLimit/16 { // setting it stops the world
		l.gcLimit = gcLimit
		l.setGCLimit(gcLimit)
	}
}

// setFull records the state and logs changes. mu must be held.
func (l *Limiter) setFull(full bool, h heap) {
	if l.full.Swap(full) == full {
		return
	}
	if full {
		l.log.Warn("maxmemory exceeded, rejecting writes that use more memory", "used", h.live, "maxmemory", l.limit)
	} else {
		l.log.Warn("memory use is below maxmemory, accepting all writes", "used", h.live, "maxmemory", l.limit)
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

// Refresh compares the limit with the result of the last GC now, rather than at the next
// periodic check. It forces no GC.
func (l *Limiter) Refresh() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if h := l.counted(); l.limit > 0 && h.all > l.limit && l.exceeds(h) && !l.evicting() {
		l.setFull(true, h)
	}
}

// Used returns the bytes that count against the limit: of the live heap, or of the whole heap before the first GC.
func (l *Limiter) Used() uint64 {
	live := l.live()
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.views.count(live, l.limit)
}

func (l *Limiter) live() uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	h := l.counted()
	return cmp.Or(h.live, h.all)
}
