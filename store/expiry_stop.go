package store

import (
	"slices"
	"strconv"
)

// A script that lists keys reads each group several times, and must find the same keys each time. So from feature
// version 9 its hold on the keyspace also stops expiry, until UnholdKeyspace:
//
//   - No later deadline is reached, and no scheduled member is handled. Entries only work off a backlog.
//   - A view that depends on a later deadline is overdue, and so its read waits for the end of the stop.
//   - Callers put off the internal commands that add or remove keys (DeferToKeyspace).

// stoppedKey, in Transactions, has the log time of the stop. head.stoppedAt is a copy.
const stoppedKey = "stopped"

// expiryTime returns the log time up to which deadlines are reached.
func (h *head) expiryTime() int64 {
	if h.stoppedAt != 0 {
		return h.stoppedAt
	}
	return h.now
}

// ExpiryTime returns the log time of the last entry, or that of StopExpiry.
func (tx *Tx) ExpiryTime() int64 { return tx.s.head.expiryTime() }

// StopExpiry stops it at the time of the entry. The keyspace must be held.
func (tx *Tx) StopExpiry() { tx.stopExpiryAt(tx.s.head.now) }

func (tx *Tx) stopExpiryAt(logTime int64) {
	tx.On(Transactions).Set(stoppedKey, strconv.FormatInt(logTime, 10))
	tx.s.head.stoppedAt = logTime
	tx.s.deadlinesChanged()
}

// ExpiryStopped reports whether StopExpiry is in effect.
func (tx *Tx) ExpiryStopped() bool { return tx.s.head.stoppedAt != 0 }

// MoveExpiryStop moves the stop ahead to a wall time, but not past the entry. It ends what is due by then as Begin does.
func (tx *Tx) MoveExpiryStop(wall int64) {
	h := &tx.s.head
	tx.stopExpiryAt(min(max(wall-h.offsets[WallClock], h.stoppedAt), h.now))
	tx.s.expire()
	tx.s.runScheduled()
}

// resumeExpiry ends a stop, if any.
func (tx *Tx) resumeExpiry() {
	if !tx.ExpiryStopped() {
		return
	}
	tx.On(Transactions).Delete(stoppedKey)
	tx.s.head.stoppedAt = 0
	tx.turn.timed = true
}

// RunScheduled handles the scheduled members that Begin has left alone during a stop that has now ended. Reads
// do not wait for them. They are left to the next entry only if this one has written a key that is due (see AsOf):
// it must not expire that key too, because subscribers hear of an entry's expired keys first.
func (tx *Tx) RunScheduled() {
	if !slices.ContainsFunc(tx.Touched(), func(t Touch) bool { return tx.On(t.DB).awaitsRemoval(t.Key) }) {
		tx.s.deadlinesChanged()
		tx.s.runScheduled()
	}
}

func (tx *Tx) awaitsRemoval(key string) bool {
	e := tx.stored(key)
	return e != nil && tx.due(e)
}

// CheckOnlyToStop makes the rest of a read depend on no deadline after the stop, if there is one.
func (tx *Tx) CheckOnlyToStop() {
	if c := &tx.turn.check; c.anyDue && tx.ExpiryStopped() {
		tentative := c.tentative
		*c = tx.s.checkUntil(tx.ExpiryTime())
		c.tentative = tentative
	}
}

// KeptByStop reports whether a deadline has passed by Now, while expiry is stopped.
func (tx *Tx) KeptByStop(e Expiry) bool {
	return tx.ExpiryStopped() && e.At != 0 && tx.s.head.due(e) <= tx.turn.now
}

// ExpireIfDue removes the keys of a name that wait in a backlog, in all clients' databases. Once they are held,
// nothing else would, and Len would go on counting them.
func (tx *Tx) ExpireIfDue(key string) {
	for db := range Databases {
		if on := tx.On(db); tx.StoredKeys(db) > 0 && on.awaitsRemoval(key) {
			on.live(key)
		}
	}
	tx.Done()
}

// CheckedDuringStop returns the log time up to which a view has checked deadlines, or 0 unless expiry is stopped.
func (tx *Tx) CheckedDuringStop() int64 {
	if !tx.ExpiryStopped() {
		return 0
	}
	return tx.turn.check.until
}

// reachable returns a deadline (log time), or 0 if it is after the stop, so that no entry would reach it.
func (h *head) reachable(deadline int64) int64 {
	if h.stoppedAt != 0 && deadline > h.stoppedAt {
		return 0
	}
	return deadline
}

func (s *Store) loadStop() {
	text, _ := s.transactionValue(stoppedKey)
	s.head.stoppedAt, _ = strconv.ParseInt(text, 10, 64) // 0 if absent
}
