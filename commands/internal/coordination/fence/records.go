package fence

import (
	"math"
	"strconv"
	"strings"

	"coordd/store"
)

// Fence records live in store.Fences, which DEL, FLUSHALL and SWAPDB do not reach.
// The layout is part of the snapshot format:
//
//	<db>:<name>  string: the token of an active record
//	released     hash of <db>:<name> to token: the records of released locks
//	lru          sorted set of the same names, least recently used first
//
// A record is active until its lock is known to be released. Feature version 1
// has active records only.
const (
	releasedFencesKey = "released"
	fenceLRUKey       = "lru"
)

// fenceKey identifies a record. Locks of one name in two databases are unrelated.
func fenceKey(db int, name string) string { return strconv.Itoa(db) + ":" + name }

// fenceRecords reads and writes the records by their fenceKey.
type fenceRecords struct{ tx *store.Tx }

func fenceRecordsOf(tx *store.Tx) fenceRecords { return fenceRecords{tx.On(store.Fences)} }

func (r fenceRecords) empty() bool { return r.tx.Len() == 0 }

// token is the recorded token, 0 if there is no record.
func (r fenceRecords) token(key string) uint64 {
	if token := r.activeToken(key); token != 0 {
		return token
	}
	return fenceNumber(mustFence(r.tx.Hash(releasedFencesKey)).Get(key))
}

// activeToken is the recorded token, 0 if there is no active record.
func (r fenceRecords) activeToken(key string) uint64 { return fenceNumber(fenceString(r.tx, key)) }

func (r fenceRecords) setActive(key string, token uint64) {
	r.tx.Set(key, strconv.FormatUint(token, 10))
}

// activate records the token of a held lock, which exempts it from eviction.
func (r fenceRecords) activate(key string, token uint64) {
	if r.activeToken(key) != token {
		r.removeReleased(key)
		r.setActive(key, token)
	}
}

// release makes a record the most recently used one of a released lock. The clock
// of the LRU order is the token counter; fractions order the uses between grants.
func (r fenceRecords) release(key string, token uint64) {
	now := float64(r.tx.LastToken())
	if lru := r.lru(); lru.Len() > 0 {
		last, usedAt := lru.At(lru.Len() - 1)
		if last == key {
			return
		}
		now = max(now, usedAt)
	}
	r.releaseAt(key, token, math.Nextafter(now, math.Inf(1)))
}

// releaseAt files the record of a released lock, and evicts one if there are too many.
func (r fenceRecords) releaseAt(key string, token uint64, usedAt float64) {
	r.tx.Delete(key)
	mustFence(r.tx.MakeHash(releasedFencesKey)).Put(key, strconv.FormatUint(token, 10))
	mustFence(r.tx.MakeZSet(fenceLRUKey)).Put(key, usedAt)
	r.evict(1)
}

// evict drops up to n of the least recently used records beyond the limit.
func (r fenceRecords) evict(n int) {
	for range min(n, r.excess()) {
		if key, _ := r.lru().At(0); r.locked(key) { // SWAPDB brought a lock back
			r.activate(key, r.token(key))
		} else {
			r.removeReleased(key)
		}
	}
}

func (r fenceRecords) removeReleased(key string) {
	if _, ok := r.lru().Score(key); ok {
		mustFence(r.tx.MakeHash(releasedFencesKey)).Remove(key)
		mustFence(r.tx.MakeZSet(fenceLRUKey)).Remove(key)
	}
}

func (r fenceRecords) lru() *store.ZSet { return mustFence(r.tx.ZSet(fenceLRUKey)) }

// excess is the number of released records beyond the limit.
func (r fenceRecords) excess() int { return max(0, r.lru().Len()-fenceLimit(r.tx)) }

// locked reports whether the record's lock is held. One in a released slot counts as held, so
// that its record is kept for the destination.
func (r fenceRecords) locked(key string) bool {
	db, name, _ := strings.Cut(key, ":")
	held, _ := r.tx.On(mustFence(strconv.Atoi(db))).Lock(name) // a key of another type is no lock
	return held.Len() > 0 || !r.tx.Slots().Serves(name)
}

func fenceString(tx *store.Tx, key string) (text string, ok bool) {
	text, ok, err := tx.Get(key)
	return mustFence(text, err), ok
}

// fenceNumber decodes a stored number; a missing one is 0.
func fenceNumber(text string, ok bool) uint64 {
	if !ok {
		return 0
	}
	return mustFence(strconv.ParseUint(text, 10, 64))
}

// mustFence stops the node if fence state, which no client can write, is corrupt.
func mustFence[T any](v T, err error) T {
	if err != nil {
		panic("commands: corrupt fence record: " + err.Error())
	}
	return v
}
