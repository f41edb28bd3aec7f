package store

import (
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/store/internal/trie"
)

// From feature version 7, a pool has two hashes in the Reserved database, which outlive its key: its drains and
// the records of its absent members. Package pick writes them. The store tells it of expiries, and drops
// a record when its member is back, so that no command needs code for that.

// The record of an absent member ends with its kind.
const (
	AbsenceFailed      = "f"
	AbsenceFromPool    = "p" // it has expired from a pool; from feature version 8
	AbsenceGuessed     = "l" // below that, from a set with leased members, PICK state or drains
	AbsenceOutsidePool = "t" // from a set that was not known to be a pool
)

// IsPool reports whether a name is a pool: its key is declared as one or has PICK state, it has drains, or its newest
// record is that of a pool. Leases and member TTLs alone do not make one.
//
// AbsenceGuessed counts, so that an upgrade ends no alert. But nothing derives from it, so it ends with that record.
func (tx *Tx) IsPool(name string) bool {
	if tx.HasPickState(name) {
		return true
	}
	kind := tx.newestAbsence(name)
	return kind != "" && kind != AbsenceOutsidePool || tx.Reserved().find(hiddenkey.DrainsPrefix+name) != nil
}

// RemembersPool reports whether a name was known to be a pool when its newest record was written. Unlike IsPool it does
// not look the key up, which would remove all members that are due.
func (tx *Tx) RemembersPool(name string) bool {
	kind := tx.newestAbsence(name)
	return kind == AbsenceFailed || kind == AbsenceFromPool
}

// newestAbsence returns the kind of a name's newest record, or "".
func (tx *Tx) newestAbsence(name string) string {
	absences, _ := tx.Reserved().Hash(hiddenkey.AbsencesPrefix + name)
	if absences == nil {
		return ""
	}
	record, _ := absences.Get(absences.lastToExpire(LogClock))
	return record[max(0, len(record)-1):]
}

// DeclarePool declares the set or sorted set at a key as a pool, if there is one. Below feature version 8 it does nothing.
func (tx *Tx) DeclarePool(key string) {
	if tx.FeatureVersion() < features.V8 {
		return
	}
	switch tx.Type(key) {
	case SetType:
		s, _ := tx.MakeSet(key)
		s.Declare()
	case ZSetType:
		z, _ := tx.MakeZSet(key)
		z.Declare()
	}
}

// ForgetAbsences deletes the records of a name, and reports whether it had any. Below feature version 8 it does nothing.
func (tx *Tx) ForgetAbsences(name string) bool {
	return tx.FeatureVersion() >= features.V8 && tx.hasAbsences(name, SetType) && tx.Reserved().Delete(hiddenkey.AbsencesPrefix+name)
}

// IsDrained reports whether a member has a drain. It costs a request nothing.
func (tx *Tx) IsDrained(pool, m string) bool {
	if trie.Len(&tx.Reserved().db.keys) == 0 {
		return false
	}
	_, drained := tx.Reserved().PeekField(hiddenkey.DrainsPrefix+pool, m)
	return drained
}

// ExpiredMembers are members of a set or sorted set that have just expired.
type ExpiredMembers struct {
	Key     string
	Members []string
	Picked  bool // the collection had PICK state, or was declared as a pool
	Leased  bool // it had members under leases
}

// OnExpiredMembers sets what is done about them, from feature version 7. f may change only the Reserved database.
// For the rest it is as OnReturn.
func (s *Store) OnExpiredMembers(f func(*Tx, ExpiredMembers)) { s.onExpiredMembers = f }

func (tx *Tx) keepsAbsences(kind Type) bool {
	return isPool(kind) && tx.db.number < Databases && tx.FeatureVersion() >= features.V7
}

func (tx *Tx) reportsExpiries(kind Type) bool {
	return tx.keepsAbsences(kind) && !tx.turn.revoking && tx.s.onExpiredMembers != nil
}

func (tx *Tx) hasAbsences(key string, kind Type) bool {
	return tx.keepsAbsences(kind) && trie.Len(&tx.Reserved().db.keys) > 0 && tx.Reserved().stored(hiddenkey.AbsencesPrefix+key) != nil
}

func (tx *Tx) endAbsence(pool, m string) {
	absences, _ := tx.Reserved().Hash(hiddenkey.AbsencesPrefix + pool)
	if _, ok := absences.Get(m); ok {
		absences, _ = tx.Reserved().MakeHash(hiddenkey.AbsencesPrefix + pool)
		absences.Remove(m)
	}
}

// endAbsencesIn is for a value that has arrived whole.
func (tx *Tx) endAbsencesIn(pool string, e *entry) {
	if !tx.hasAbsences(pool, e.kind()) {
		return
	}
	var back []string
	members := e.collection().self
	absences, _ := tx.Reserved().Hash(hiddenkey.AbsencesPrefix + pool)
	absences.Each(func(m, _ string) bool {
		if _, ok := scoreIn(members, m); ok {
			back = append(back, m)
		}
		return true
	})
	for _, m := range back {
		tx.endAbsence(pool, m)
	}
}

// scoreIn looks up a member of a sorted set, or of a set, where its score is 0.
func scoreIn(pool collection, m string) (score float64, ok bool) {
	if z, isSorted := pool.(*ZSet); isSorted {
		return z.Score(m)
	}
	return 0, pool.(*Set).Has(m)
}

// HasMemberState reports whether a key is a set or sorted set with member deadlines or PICK state. It decodes nothing.
func (tx *Tx) HasMemberState(key string) bool {
	e := tx.find(key)
	return e != nil && isPool(e.kind()) && e.obj.notes != nil && !e.obj.notes.empty()
}

// HasPickState is HasMemberState without the deadlines.
func (tx *Tx) HasPickState(key string) bool {
	e := tx.find(key)
	return e != nil && isPool(e.kind()) && e.obj.notes.hasPickState()
}

// RepeatMember has the watchers of a pool told of a member again, if it exists. The key does not change.
func (tx *Tx) RepeatMember(pool, m string) {
	e := tx.find(pool)
	if e == nil || !isPool(e.kind()) || !tx.watched(pool) {
		return
	}
	if score, ok := scoreIn(e.collection().self, m); ok {
		tx.turn.record(Change{Kind: Written, DB: tx.db.number, Key: pool, Type: e.kind(), HasMember: true, Member: m, Score: score})
	}
}

// SortSet replaces a set, which must exist, by a sorted set in which every score is 1. The key and its members
// keep their deadlines, attachments and PICK state.
func (tx *Tx) SortSet(key string) {
	_, e := tx.live(key)
	tx.indexWork(e.obj.self.Len() * rewriteSteps)
	sorted, attached := e.copyAs(key, tx.s.epoch), tx.leasedIn(key)
	set, z := sorted.obj.self.(*Set), newZSet().self.(*ZSet)
	set.Each(func(m string) bool {
		tx.account().Write(rankPrice + len(m))
		z.insert(ranked{1, m}, true)
		return true
	})
	z.epoch, z.notes = tx.s.epoch, set.notes
	sorted.obj = &z.object
	tx.replace(key, sorted)
	tx.attachCopy(key, attached)
}
