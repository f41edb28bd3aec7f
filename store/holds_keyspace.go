package store

import (
	"math"
	"strconv"

	"coordd/internal/features"
	"coordd/store/internal/trie"
)

// The keys of Transactions that the store reads itself, from feature version 4 on.
const (
	keyspaceKey = "all"      // exists while the whole keyspace is held; its value is as in holdsDB
	pauseKey    = "pause"    // the log time until which the lease clock stands still
	heldAtKey   = "all at"   // the log time of KeyspaceHold.Begin, from feature version 6
	deferredKey = "deferred" // the text of KeyspaceHold.Defer, from feature version 9
)

// briefHold is how long (ms) the keyspace may be held before that is an outage.
const briefHold = 250

// KeyspaceHold is the hold of a transaction across groups on all keys of this group.
type KeyspaceHold struct{ tx *Tx }

// KeyspaceHold returns the hold on the group's whole keyspace, which may not have begun.
func (tx *Tx) KeyspaceHold() KeyspaceHold { return KeyspaceHold{tx} }

// Begin makes callers refuse commands on any key, or only writes. Unlike Holds.Add it does not suspend expiry
// (see ExpiryStop), except that the lease clock may stop, since nobody can renew. Some key must be held too.
func (k KeyspaceHold) Begin(forReading bool) {
	tx := k.tx
	tx.On(Transactions).Set(keyspaceKey, holdMark(forReading))
	if tx.FeatureVersion() >= features.V6 {
		tx.On(Transactions).Set(heldAtKey, strconv.FormatInt(tx.Clocks().LogTime(), 10))
	}
}

// Lift interrupts the hold for one command.
func (k KeyspaceHold) Lift() (restore func()) {
	mark := holdMark(!k.Blocks(true))
	k.tx.On(Transactions).Delete(keyspaceKey)
	return func() { k.tx.On(Transactions).Set(keyspaceKey, mark) }
}

// Defer appends to the text that End returns. The keyspace must be held.
func (k KeyspaceHold) Defer(text string) {
	k.tx.On(Transactions).Set(deferredKey, k.Deferred()+text)
}

// Deferred returns the text that Defer has collected.
func (k KeyspaceHold) Deferred() string {
	text, _ := k.tx.s.transactionValue(deferredKey)
	return text
}

// End ends the hold and any ExpiryStop.
func (k KeyspaceHold) End() (deferred string) {
	tx := k.tx
	tx.On(Transactions).Delete(keyspaceKey)
	tx.On(Transactions).Delete(heldAtKey)
	if deferred = k.Deferred(); deferred != "" {
		tx.On(Transactions).Delete(deferredKey)
	}
	tx.ExpiryStop().end()
	return deferred
}

// Blocks reports whether the hold keeps out a read, or a write.
func (k KeyspaceHold) Blocks(reading bool) bool {
	mark, held := k.tx.s.transactionValue(keyspaceKey)
	return held && (!reading || mark != readingMark)
}

// PauseLeases stops the lease clock for the next ms milliseconds of log time.
func (c Clocks) PauseLeases(ms int64) {
	c.tx.On(Transactions).Set(pauseKey, strconv.FormatInt(c.LogTime()+ms, 10))
}

// skipPause keeps the paused part of the time up to now off the lease clock, unless an outage already does.
func (s *Store) skipPause(now int64) {
	from, until := s.head.now, int64(0)
	if _, held := s.transactionValue(keyspaceKey); held {
		from, until = max(from, s.outageOfHold()), math.MaxInt64
	} else if text, paused := s.transactionValue(pauseKey); paused {
		until, _ = strconv.ParseInt(text, 10, 64)
	}
	if paused := min(now, until) - from; paused > 0 {
		s.nextOffsets[LeaseClock] = min(s.nextOffsets[LeaseClock], s.head.offsets[LeaseClock]-paused)
	}
}

// outageOfHold returns the log time from which a hold on the keyspace stops the lease clock. From features.V6,
// neither a brief one nor that of a slow command does, because any number of those can follow each other.
func (s *Store) outageOfHold() int64 {
	text, known := s.transactionValue(heldAtKey)
	if !known {
		return 0
	}
	heldAt, _ := strconv.ParseInt(text, 10, 64)
	postponedUntil := s.head.due(Expiry{LeaseClock, s.head.reading(LeaseClock) + 1})
	return max(heldAt+briefHold, postponedUntil-1)
}

func (s *Store) transactionValue(key string) (string, bool) {
	if keys := &s.dbs[Transactions].keys; trie.Len(keys) > 0 {
		if e := trie.Get(keys, s.position(key), key); e != nil {
			return e.value(), true
		}
	}
	return "", false
}
