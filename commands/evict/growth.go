package evict

import (
	"sync/atomic"
	"time"

	"coordd/store"
)

// growth follows the size of data that is not evicted.
type growth struct {
	exceeded     atomic.Pointer[Settings] // those whose limit the data was above when last measured
	headroomFull atomic.Bool

	// Used by Run only.
	measureAt time.Time // under noeviction
	full      bool
	base      int64 // the least size of the data since the node became full
}

// update takes sizes in bytes. The headroom starts at the size at which the node became full,
// rather than at the limit, or the producers' last burst would leave consumers none. That start
// has a ceiling, because each restart sets it again.
func (g *growth) update(data, limit int64, full bool) {
	if !g.full || data < g.base {
		g.base = data
	}
	g.full = full
	share := max(limit/reserveShare, minReserve)
	g.headroomFull.Store(full && (data-g.base > share || data-limit > 4*share))
}

// measured schedules the next measurement, so that they take about 1% of the time.
func (g *growth) measured(began time.Time) {
	g.measureAt = time.Now().Add(min(max(100*time.Since(began), 50*time.Millisecond), 2*time.Second))
}

// DataFull reports whether the data would exceed maxmemory after a restart, although the heap
// may not. It is for noeviction, and does not block.
func (e *Evictor) DataFull() bool { return e.growth.exceeded.Load() == e.settings.Load() }

// HeadroomFull reports whether the node is full, and the writes that it still accepts must add
// nothing more. It does not block.
func (e *Evictor) HeadroomFull() bool { return e.growth.headroomFull.Load() }

// Refresh measures the data now, and updates DataFull or Lagging.
func (e *Evictor) Refresh() {
	switch s := e.settings.Load(); {
	case s.MaxMemory == 0:
	case e.Enabled():
		e.backlog.Store(e.excess(s) > s.MaxMemory/backlogShare)
		e.changed.Notify() // only a round ends the backlog
	case e.Used() > s.MaxMemory:
		e.growth.exceeded.Store(s)
	default:
		e.growth.exceeded.Store(nil)
	}
}

// checkFull reports whether growing writes are refused under noeviction. A heap of its own shows
// all growth but copies, so such a node seldom measures unless it is full.
func (e *Evictor) checkFull() bool {
	heapFull := e.cfg.HeapFull != nil && e.cfg.HeapFull()
	if now := time.Now(); heapFull || e.cfg.SharedHeap || e.growth.exceeded.Load() != nil || now.After(e.growth.measureAt) || e.anyCopied() {
		e.Refresh()
		e.growth.measured(now)
	}
	return heapFull || e.DataFull()
}

func (e *Evictor) anyCopied() (copied bool) {
	for _, g := range e.hosted() {
		g.withMeter(func(m *store.Meter, tx *store.Tx) { copied = copied || m.Copied(tx) })
	}
	return copied
}
