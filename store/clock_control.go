package store

import "coordd/store/internal/trie"

// Clocks reads and adjusts the clocks of an entry or a view. Handlers of data types need only Tx.Now,
// Tx.ExpiryAt, Tx.ExpiryIn and Tx.WallTime.
type Clocks struct{ tx *Tx }

// Clocks returns the clocks of the entry or view.
func (tx *Tx) Clocks() Clocks { return Clocks{tx} }

// LogTime returns the log time (ms) of the entry, for AsOf.
func (c Clocks) LogTime() int64 { return c.tx.turn.now }

// LeaseTime returns the reading of the lease clock (ms) at the last entry or, in a view, at the
// view's time.
func (c Clocks) LeaseTime() int64 { return c.tx.turn.now + c.tx.s.head.offsets[LeaseClock] }

// ExpiryTime returns the log time of the last entry, or that of an ExpiryStop.
func (c Clocks) ExpiryTime() int64 { return c.tx.s.head.expiryTime() }

// AppliedTime returns the wall time up to which keys have expired.
func (c Clocks) AppliedTime() int64 { return c.ExpiryTime() + c.tx.s.head.offsets[WallClock] }

// SetNow changes Tx.Now and the other clocks' readings, from which commands compute deadlines, for the rest of
// the entry. It does not change what has expired.
func (c Clocks) SetNow(wall int64) { c.tx.turn.now = wall - c.tx.s.head.offsets[WallClock] }

// AsOf runs f such that nothing counts as expired whose deadline is after an earlier log time.
func (c Clocks) AsOf(logTime int64, f func()) {
	tx := c.tx
	now := tx.s.head.now
	tx.s.head.now = min(now, logTime)
	f()
	tx.Done()
	tx.s.head.now = now
}

// NextExpiry returns the earliest log time at which something is due, which may have passed, or 0.
func (c Clocks) NextExpiry() int64 { return c.tx.s.nextExpiry }

// NextDeadlineOf returns the wall time at which a key of that name, or a field of it, expires next in any
// client's database, or 0.
func (c Clocks) NextDeadlineOf(key string) (next int64) {
	tx := c.tx
	consider := func(e Expiry) {
		if at := tx.WallTime(tx.s.head.postponed(e)); at != 0 && !tx.s.head.reached(e) && (next == 0 || at < next) {
			next = at
		}
	}
	for i := range Databases {
		if keys := &tx.s.dbs[i].keys; trie.Len(keys) > 0 {
			e := trie.Get(keys, tx.s.position(key), key)
			if e == nil {
				continue
			}
			consider(e.expiry())
			if e.obj == &timedHashMarker {
				consider(e.firstCompactDeadline())
			} else if e.kind() != LockType && e.obj != nil && e.obj.notes != nil {
				consider(e.obj.notes.first(&tx.s.head).expiry())
			}
		}
	}
	return next
}
