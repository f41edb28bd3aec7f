package store

import (
	"math"

	"coordd/internal/features"
)

// Clock is a time scale for deadlines. Each is log time plus a replicated offset, so
// moving all deadlines of one clock takes constant time. The values are part of the
// snapshot format.
type Clock uint8

// The clocks, all in milliseconds.
const (
	// LeaseClock stops while the group has no working leader. It times what clients
	// renew: locks, member heartbeats, tickets, marks and reservations.
	LeaseClock Clock = iota
	// LogClock is log time. It times relative key TTLs and delays.
	LogClock
	// WallClock is Unix time, and steps with the majority of the nodes' clocks. It
	// times absolute deadlines.
	WallClock

	numClocks
)

// The paced clocks read the same as LogClock and WallClock. They are for scheduled members
// (schedule.go), from feature version 3 on.
const (
	PacedLogClock = numClocks + iota
	PacedWallClock

	allClocks
)

// base returns the clock whose reading c has.
func (c Clock) base() Clock {
	if c >= numClocks {
		return c - PacedLogClock + LogClock
	}
	return c
}

// Expiry is a deadline on one of the clocks. The zero value means never.
type Expiry struct {
	Clock Clock
	At    int64
}

// AdjustClocks takes effect with the next Begin: outage milliseconds of the log time
// that it advances do not count against leases, and wall time is log time plus
// wallOffset. It requires features.V2. Writer only, between entries.
func (s *Store) AdjustClocks(outage, wallOffset int64) {
	s.nextOffsets[LeaseClock] -= outage
	s.nextOffsets[WallClock] = wallOffset
}

// HasLeases reports whether any deadline is on the lease clock. It may be called at any
// time from any goroutine.
func (s *Store) HasLeases() bool { return s.leased.Load() }

// ExpiryAt converts a wall time (0: never) to a deadline on clock c.
func (tx *Tx) ExpiryAt(c Clock, wall int64) Expiry {
	h := &tx.s.head
	if wall == 0 || h.feature < features.V2 { // version 1 has a single clock
		return Expiry{At: wall}
	}
	return Expiry{c, h.convert(Expiry{WallClock, wall}, c)}
}

// ExpiryIn returns the deadline that is ms from now on clock c.
func (tx *Tx) ExpiryIn(c Clock, ms int64) Expiry { return tx.ExpiryAt(c, tx.Now()+ms) }

// WallTime returns the wall time at which e is due if no clock is adjusted before then,
// or 0 for never.
func (tx *Tx) WallTime(e Expiry) int64 { return tx.s.head.convert(e, WallClock) }

// convert returns the reading of clock to when e is due. It saturates, so that a
// deadline neither wraps around nor turns into 0, which means never.
func (h *head) convert(e Expiry, to Clock) int64 {
	shift := h.offsets[to.base()] - h.offsets[e.Clock.base()]
	switch {
	case shift == 0 || e.At == 0:
		return e.At
	case shift > 0 && e.At > math.MaxInt64-shift:
		return math.MaxInt64
	}
	return max(e.At+shift, 1)
}

// postponed returns e, or the later time at which it is due because of PostponeLeases.
func (h *head) postponed(e Expiry) Expiry {
	if h.windows != "" && e.Clock == LeaseClock {
		e.At = h.windows.postponed(e.At)
	}
	return e
}

// due returns the log time at which e is due.
func (h *head) due(e Expiry) int64 { return h.convert(h.postponed(e), LogClock) }

// precedes reports whether a is due before b.
func (h *head) precedes(a, b Expiry) bool {
	if a.Clock == b.Clock {
		return a.At < b.At
	}
	return h.convert(h.postponed(a), b.Clock) < h.postponed(b).At
}

// reached reports whether e is due at the current log time, or at the stop of expiry.
func (h *head) reached(e Expiry) bool { return e.At != 0 && h.due(e) <= h.expiryTime() }
