package evict

import "sync/atomic"

// growth follows the size of data that is not evicted.
type growth struct {
	headroomFull atomic.Bool

	// Used by Run only.
	full bool
	base int64 // the least size of the data since the node became full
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

// DataFull reports whether the data was above maxmemory when it was last measured. It is for
// noeviction, and does not block.
func (e *Evictor) DataFull() bool {
	limit := e.settings.Load().MaxMemory
	return limit > 0 && max(e.LastUsed(), EmptyNode) > limit
}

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
	default:
		e.Used()
	}
}
