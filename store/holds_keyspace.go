package store

import (
	"math"
	"strconv"

	"coordd/store/internal/trie"
)

// The keys of Transactions that the store reads itself, from feature version 4 on.
const (
	keyspaceKey = "all"   // exists while the whole keyspace is held; its value is as in Holds
	pauseKey    = "pause" // the log time until which the lease clock stands still
)

// HoldKeyspace makes callers refuse commands on any key, or only writes. Unlike Hold it does not suspend expiry,
// except that the lease clock stops, since nobody can renew. Some key must be held too.
func (tx *Tx) HoldKeyspace(forReading bool) {
	tx.On(Transactions).Set(keyspaceKey, holdMark(forReading))
}

// UnholdKeyspace ends HoldKeyspace.
func (tx *Tx) UnholdKeyspace() { tx.On(Transactions).Delete(keyspaceKey) }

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
	var until int64
	if _, held := s.transactionValue(keyspaceKey); held {
		until = math.MaxInt64
	} else if text, paused := s.transactionValue(pauseKey); paused {
		until, _ = strconv.ParseInt(text, 10, 64)
	}
	if paused := min(now, until) - s.head.now; paused > 0 {
		s.nextOffsets[LeaseClock] = min(s.nextOffsets[LeaseClock], s.head.offsets[LeaseClock]-paused)
	}
}

func (s *Store) transactionValue(key string) (string, bool) {
	if keys := &s.dbs[Transactions].keys; trie.Len(keys) > 0 {
		if e := trie.Get(keys, s.position(key), key); e != nil {
			return e.value(), true
		}
	}
	return "", false
}
