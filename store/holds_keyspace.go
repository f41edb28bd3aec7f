package store

import (
	"math"
	"strconv"

	"coordd/internal/features"
	"coordd/store/internal/trie"
)

// The keys of Transactions that the store reads itself, from feature version 4 on.
const (
	keyspaceKey = "all"      // exists while the whole keyspace is held; its value is as in Holds
	pauseKey    = "pause"    // the log time until which the lease clock stands still
	heldAtKey   = "all at"   // the log time of HoldKeyspace, from feature version 6
	deferredKey = "deferred" // the text of DeferToKeyspace, from feature version 9
)

// briefHold is how long (ms) the keyspace may be held before that is an outage.
const briefHold = 250

// HoldKeyspace makes callers refuse commands on any key, or only writes. Unlike Hold it does not suspend expiry
// (see StopExpiry), except that the lease clock may stop, since nobody can renew. Some key must be held too.
func (tx *Tx) HoldKeyspace(forReading bool) {
	tx.On(Transactions).Set(keyspaceKey, holdMark(forReading))
	if tx.FeatureVersion() >= features.V6 {
		tx.On(Transactions).Set(heldAtKey, strconv.FormatInt(tx.LogTime(), 10))
	}
}

// LiftKeyspaceHold interrupts HoldKeyspace for one command.
func (tx *Tx) LiftKeyspaceHold() (restore func()) {
	mark := holdMark(!tx.KeyspaceHeld(true))
	tx.On(Transactions).Delete(keyspaceKey)
	return func() { tx.On(Transactions).Set(keyspaceKey, mark) }
}

// DeferToKeyspace appends to the text that UnholdKeyspace returns. The keyspace must be held.
func (tx *Tx) DeferToKeyspace(text string) {
	tx.On(Transactions).Set(deferredKey, tx.DeferredToKeyspace()+text)
}

// DeferredToKeyspace returns the text of DeferToKeyspace.
func (tx *Tx) DeferredToKeyspace() string {
	text, _ := tx.s.transactionValue(deferredKey)
	return text
}

// UnholdKeyspace ends HoldKeyspace and StopExpiry.
func (tx *Tx) UnholdKeyspace() (deferred string) {
	tx.On(Transactions).Delete(keyspaceKey)
	tx.On(Transactions).Delete(heldAtKey)
	if deferred = tx.DeferredToKeyspace(); deferred != "" {
		tx.On(Transactions).Delete(deferredKey)
	}
	tx.resumeExpiry()
	return deferred
}

// KeyspaceHeld reports whether HoldKeyspace keeps out a read, or a write.
func (tx *Tx) KeyspaceHeld(reading bool) bool {
	mark, held := tx.s.transactionValue(keyspaceKey)
	return held && (!reading || mark != readingMark)
}

// PauseLeases stops the lease clock for the next ms milliseconds of log time.
func (tx *Tx) PauseLeases(ms int64) {
	tx.On(Transactions).Set(pauseKey, strconv.FormatInt(tx.LogTime()+ms, 10))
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
