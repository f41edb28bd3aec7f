package store

import (
	"slices"
	"strconv"
)

// A script that lists keys reads each group several times, and must find the same keys each time. So from feature
// version 9 its hold on the keyspace also stops expiry, until KeyspaceHold.End:
//
//   - No later deadline is reached, and no scheduled member is handled. Entries only work off a backlog.
//   - A view that depends on a later deadline is overdue, and so its read waits for the end of the stop.
//   - Callers put off the internal commands that add or remove keys (KeyspaceHold.Defer).

// stoppedKey, in Transactions, has the log time of the stop. head.stoppedAt is a copy.
const stoppedKey = "stopped"

// expiryTime returns the log time up to which deadlines are reached.
func (h *head) expiryTime() int64 {
	if h.stoppedAt != 0 {
		return h.stoppedAt
	}
	return h.now
}

// ExpiryStop is the stop of expiry during a KeyspaceHold.
type ExpiryStop struct{ tx *Tx }

// ExpiryStop returns the group's stop of expiry, which may not have begun.
func (tx *Tx) ExpiryStop() ExpiryStop { return ExpiryStop{tx} }

// Begin stops expiry at the time of the entry. The keyspace must be held.
func (x ExpiryStop) Begin() { x.setTime(x.tx.s.head.now) }

func (x ExpiryStop) setTime(logTime int64) {
	x.tx.On(Transactions).Set(stoppedKey, strconv.FormatInt(logTime, 10))
	x.tx.s.head.stoppedAt = logTime
	x.tx.s.deadlinesChanged()
}

// Active reports whether expiry is stopped.
func (x ExpiryStop) Active() bool { return x.tx.s.head.stoppedAt != 0 }

// Move moves the stop ahead to a wall time, but not past the entry. It ends what is due by then as Store.Begin does.
func (x ExpiryStop) Move(wall int64) {
	h := &x.tx.s.head
	x.setTime(min(max(wall-h.offsets[WallClock], h.stoppedAt), h.now))
	x.tx.s.expire()
	x.tx.s.runScheduled()
}

// end ends a stop, if any.
func (x ExpiryStop) end() {
	if !x.Active() {
		return
	}
	x.tx.On(Transactions).Delete(stoppedKey)
	x.tx.s.head.stoppedAt = 0
	x.tx.turn.timed = true
}

// RunScheduled handles the scheduled members that Store.Begin has left alone during a stop that has now ended. Reads
// do not wait for them. They are left to the next entry only if this one has written a key that is due (see Clocks.AsOf):
// it must not expire that key too, because subscribers hear of an entry's expired keys first.
func (x ExpiryStop) RunScheduled() {
	tx := x.tx
	if !slices.ContainsFunc(tx.Touched(), func(t Touch) bool { return tx.On(t.DB).awaitsRemoval(t.Key) }) {
		tx.s.deadlinesChanged()
		tx.s.runScheduled()
	}
}

func (tx *Tx) awaitsRemoval(key string) bool {
	e := tx.stored(key)
	return e != nil && tx.due(e)
}

// Keeps reports whether a deadline has passed by Tx.Now, while expiry is stopped.
func (x ExpiryStop) Keeps(e Expiry) bool {
	return x.Active() && e.At != 0 && x.tx.s.head.due(e) <= x.tx.turn.now
}

// ExpireIfDue removes the keys of a name that wait in a backlog, in all clients' databases. Once they are held,
// nothing else would, and Tx.Len would go on counting them.
func (x ExpiryStop) ExpireIfDue(key string) {
	for db := range Databases {
		if on := x.tx.On(db); x.tx.StoredKeys(db) > 0 && on.awaitsRemoval(key) {
			on.live(key)
		}
	}
	x.tx.Done()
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
