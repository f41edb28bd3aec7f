package evict

// Coordination state cannot be evicted, and is accepted above maxmemory, so it has limits
// of its own. They apply only when memory is short.
const (
	minReserve = 1 << 20
	// reserveShare is the part of maxmemory that it may use while other writes are refused.
	reserveShare = 8
	// cacheShare is the part that it may take from a cache.
	cacheShare = 2
)

// ReserveFull reports whether new coordination state must be refused. It does not block.
func (e *Evictor) ReserveFull() bool { return e.reserveFull.Load() }

// checkReserve updates ReserveFull and HeadroomFull. Under an evicting policy the data has just
// been measured.
func (e *Evictor) checkReserve(s *Settings) {
	evicting := e.Enabled()
	full := evicting && e.stuck.Load()
	if !evicting && s.MaxMemory > 0 {
		e.measureNear(s.MaxMemory)
		full = e.DataFull()
	}
	total := e.total.last.Load()
	e.growth.update(total.data-total.coordination, s.MaxMemory, full)
	e.reserveFull.Store(exceedsReserve(total.coordination, total.data, s.MaxMemory, full, evicting))
}

// exceedsReserve takes sizes in bytes. full means that growing writes are refused.
func exceedsReserve(coordination, used, limit int64, full, evicting bool) bool {
	switch {
	case limit == 0 || coordination <= minReserve:
		return false
	case full:
		return coordination > limit/reserveShare
	}
	// Refusals begin short of the limit, or each burst would evict some more of the cache.
	return evicting && coordination > limit/cacheShare && used > limit-limit/reserveShare
}
