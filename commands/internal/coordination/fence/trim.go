package fence

import (
	"math"
	"strconv"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// A lock that is released by name (UNLOCK, DEL, expiry) shows up among the touched
// keys, and its record is released at once. FLUSHDB, FLUSHALL and SWAPDB name no
// keys, and feature version 1 tracked no releases. Those are found by a sweep over
// the active records, one batch per log entry.

const (
	// DefaultMaxReleased is how many records of released locks a group keeps
	// until logcmd.FenceTrim sets another limit.
	DefaultMaxReleased = 100_000

	// fenceBatch bounds the records that one entry sweeps, and the backlog that it
	// evicts, so that client commands are not held up.
	fenceBatch = 256
)

// Keys in store.System.
const (
	fenceLimitKey  = "fence.limit"
	fenceCursorKey = "fence.cursor" // scan cursor; present while a sweep is running
	fenceSweptKey  = "fence.swept"  // set when a sweep starts; absent when another is needed
)

// Status describes the trimming of one group's fence records.
type Status struct {
	Limit   int  // most records of released locks
	Backlog bool // trimming needs further log entries
}

// StatusOf reports the state of trimming.
func StatusOf(tx *store.Tx) Status {
	return Status{Limit: fenceLimit(tx), Backlog: fenceRecordsOf(tx).backlog()}
}

// Trim is the handler of logcmd.FenceTrim, which sets a group's limit. Without an argument it only
// provides a log entry, so that an idle group keeps trimming.
func Trim(tx *store.Tx, args []string) resp.Reply {
	if len(args) == 1 {
		return resp.OK
	}
	if n, ok := core.ParseInt(args[1]); !ok || n < 0 || n > math.MaxInt32 {
		return errs.NotInteger
	}
	tx.On(store.System).Set(fenceLimitKey, args[1])
	return resp.OK
}

func fenceLimit(tx *store.Tx) int {
	if text, ok := fenceString(tx.On(store.System), fenceLimitKey); ok {
		return mustFence(strconv.Atoi(text))
	}
	return DefaultMaxReleased
}

// NoteReleases releases the records of touched keys that are no longer locks.
func NoteReleases(tx *store.Tx, touched []store.Touch) {
	records := fenceRecordsOf(tx)
	if records.empty() || tx.FeatureVersion() < features.V2 {
		return
	}
	for _, t := range touched {
		if t.All {
			tx.On(store.System).Delete(fenceSweptKey)
			continue
		}
		key := fenceKey(t.DB, t.Key)
		if token := records.review(key); token != 0 {
			records.release(key, token)
		}
	}
	tx.Done()
}

// Maintain ends an entry with one batch of trimming, and reports whether
// there was any to do.
func Maintain(root *store.Tx) bool {
	records := fenceRecordsOf(root)
	if root.FeatureVersion() < features.V2 || !records.backlog() {
		return false
	}
	records.sweep()
	records.evict(fenceBatch)
	root.Done()
	return true
}

func (r fenceRecords) backlog() bool {
	if r.empty() {
		return false
	}
	system := r.tx.On(store.System)
	_, running := fenceString(system, fenceCursorKey)
	_, swept := fenceString(system, fenceSweptKey)
	return running || !swept || r.excess() > 0
}

// sweep reviews the next batch of active records. A sweep finishes before the
// next one starts, so frequent flushes cannot starve the end of the scan.
func (r fenceRecords) sweep() {
	system := r.tx.On(store.System)
	cursor := fenceNumber(fenceString(system, fenceCursorKey))
	if cursor == 0 {
		if _, swept := fenceString(system, fenceSweptKey); swept {
			return
		}
		system.Set(fenceSweptKey, "")
	}
	var keys []string
	cursor = r.tx.Scan(cursor, fenceBatch, func(key string, t store.Type) {
		if t == store.StringType {
			keys = append(keys, key)
		}
	})
	for _, key := range keys {
		if token := r.review(key); token != 0 {
			r.releaseAt(key, token, float64(token)) // its last known use is the grant
		}
	}
	if cursor == 0 {
		system.Delete(fenceCursorKey)
	} else {
		system.Set(fenceCursorKey, strconv.FormatUint(cursor, 10))
	}
}

// review returns the token of an active record whose lock is not held, else 0. It
// deletes a record of a token that nobody was granted, left by feature version 1.
func (r fenceRecords) review(key string) (released uint64) {
	token := r.activeToken(key)
	if token > r.tx.LastToken() {
		r.tx.Delete(key)
		return 0
	}
	if token == 0 || r.locked(key) {
		return 0
	}
	return token
}
