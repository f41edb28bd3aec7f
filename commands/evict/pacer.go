package evict

import (
	"runtime/metrics"
	"sync"
)

const (
	// allocationLag covers the allocations that the runtime has not counted yet.
	allocationLag = 4 << 20
	// Collections are walked again only once the process has allocated walkPrice bytes for each element of
	// that work, which bounds it, and a walkShare of the limit, which is an excess that does no harm.
	walkPrice = 32
	walkShare = 8
)

// pacer decides when the data must be measured, because doing that after every write would slow writes down.
// It rests on one bound: unless a store.Meter reports a copy, the size of the data grows by at most twice
// what the process allocates. It is safe for concurrent use.
type pacer struct {
	allocated func() int64 // the bytes that the process has allocated so far

	mu        sync.Mutex // guards the rest
	atMeasure int64      // allocated, before the last measurement
	atExact   int64      // allocated, before the last one that scaled no collection
}

// depth is how much work a measurement does.
type depth int

const (
	noKeys            depth = iota
	changedKeys             // a long collection among them may be scaled by its length
	scaledCollections       // those are walked as well
)

// next returns the depth, at least least, that shows whether the data has exceeded a limit since it had the
// last size. The caller must then measure to that depth.
func (p *pacer) next(last *size, limit int64, least depth) depth {
	p.mu.Lock()
	defer p.mu.Unlock()
	if last.scaled == 0 {
		p.atExact = max(p.atExact, p.atMeasure)
	}
	now := p.allocated()
	mayExceed := func(since int64) bool { return limit > 0 && last.data+2*(now-since)+allocationLag > limit }
	walkIsPaid := now-p.atExact > max(last.scaled*walkPrice, limit/walkShare)
	switch {
	case last.scaled > 0 && walkIsPaid && mayExceed(p.atExact):
		p.atMeasure, p.atExact = now, now
		return scaledCollections
	case least == changedKeys || mayExceed(p.atMeasure):
		p.atMeasure = now
		return changedKeys
	}
	return noKeys
}

func allocatedBytes() int64 {
	s := []metrics.Sample{{Name: "/gc/heap/allocs:bytes"}}
	metrics.Read(s)
	return int64(s[0].Value.Uint64())
}
