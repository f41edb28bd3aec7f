package pick

import (
	"coordd/commands/internal/coordination/records"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/hiddenkey"
	"coordd/internal/varint"
	"coordd/resp"
	"coordd/store"
)

// A member that has failed or expired has a record until it is back, or for a day. An absenceIndex names the
// latest records of a group's database, and only serves to drop the oldest. It may name some that have ended, and
// lacks those that have arrived with a slot. A record's Data is its kind, such as store.AbsenceFailed.
const (
	absenceRetention = 24 * 3600_000 // ms
	maxAbsences      = 1000          // of one pool
	maxAllAbsences   = 20_000        // in one index
	// minAbsenceAge is the ms for which a record of a full pool is not replaced. So a mass expiry costs little.
	minAbsenceAge = 60_000
)

type absenceIndex struct {
	key     string
	divisor int // of the limit on records
}

// Other sets must not displace the records of pools. Nor must caches displace those of sets with leased members,
// which may be pools by their prefix.
var (
	poolIndex   = absenceIndex{hiddenkey.AbsenceIndex, 1}
	leasedIndex = absenceIndex{hiddenkey.LeasedAbsenceIndex, 1}
	unsureIndex = absenceIndex{hiddenkey.UnsureAbsenceIndex, 20}
)

const reasonExpired = "its heartbeats stopped"

func absencesOf(tx *store.Tx, pool string) *store.Hash {
	return hiddenHash(tx, hiddenkey.AbsencesPrefix, pool)
}

// OnExpiry records members that have expired.
func OnExpiry(tx *store.Tx, expired store.ExpiredMembers) {
	kind, index := classify(tx, expired)
	absence := records.Record{Time: tx.Now(), Reason: reasonExpired, Data: kind}
	for _, member := range expired.Members {
		if max(len(expired.Key), len(member)) <= maxNameBytes && !index.record(tx, expired.Key, member, absence) {
			return
		}
	}
}

// classify does not know the DNS prefix, so a set outside a pool may still be listed as one.
func classify(tx *store.Tx, expired store.ExpiredMembers) (kind string, index absenceIndex) {
	isV8, isKnown := tx.FeatureVersion() >= features.V8, expired.Picked || drainsOf(tx, expired.Key) != nil
	switch {
	case !isV8 && (isKnown || expired.Leased):
		return store.AbsenceGuessed, poolIndex
	case isV8 && (isKnown || tx.RemembersPool(expired.Key)):
		return store.AbsenceFromPool, poolIndex
	case expired.Leased:
		return store.AbsenceOutsidePool, leasedIndex
	}
	return store.AbsenceOutsidePool, unsureIndex
}

// poolFail replies 0 if the member is in the pool, or if there is no room. A repeated report keeps the time of the first.
func poolFail(tx *store.Tx, args []string) resp.Reply {
	pool, member := args[1], args[2]
	of, refusal := checkNames(tx, pool, member)
	if refusal.IsError() {
		return refusal
	}
	absence := records.Record{Time: tx.Now(), Reason: args[3], Data: store.AbsenceFailed}
	if earlier, _ := recordIn(absencesOf(tx, pool), member); earlier.Data == store.AbsenceFailed {
		absence.Time = earlier.Time
	}
	if _, present := weightIn(of, member); present || !poolIndex.record(tx, pool, member, absence) {
		return resp.Int(0)
	}
	tx.DeclarePool(pool)
	return resp.Int(1)
}

func poolForget(tx *store.Tx, args []string) resp.Reply {
	tx.Type(args[1]) // the lookup records members that have just expired
	if !removeHidden(tx, hiddenkey.AbsencesPrefix, args[1], args[2]) {
		return resp.Int(0)
	}
	return resp.Int(1)
}

// record reports whether there was room.
func (x absenceIndex) record(tx *store.Tx, pool, member string, absence records.Record) bool {
	name := string(varint.AppendBytes(nil, pool)) + member
	if !makeRoomInPool(tx, pool, member) || !x.makeRoom(tx, name) {
		return false
	}
	for _, other := range [...]absenceIndex{poolIndex, leasedIndex, unsureIndex} {
		if other != x {
			removeHidden(tx, other.key, "", name)
		}
	}
	put := func(key, field, value string) {
		h, _ := tx.Reserved().MakeHash(key)
		h.Put(field, value)
		h.SetMemberExpiry(field, tx.ExpiryIn(store.LogClock, absenceRetention))
	}
	put(hiddenkey.AbsencesPrefix+pool, member, absence.Encode())
	put(x.key, name, "")
	return true
}

func makeRoomInPool(tx *store.Tx, pool, member string) bool {
	absences := absencesOf(tx, pool)
	if _, exists := absences.Get(member); exists || absences.Len() < maxAbsences {
		return true
	}
	oldest := absences.FirstToExpire(store.LogClock)
	if absences.MemberDeadline(oldest) > tx.ExpiryIn(store.LogClock, absenceRetention-minAbsenceAge).At {
		return false
	}
	return removeHidden(tx, hiddenkey.AbsencesPrefix, pool, oldest)
}

// makeRoom drops up to two records, so that too many of them shrink by one.
func (x absenceIndex) makeRoom(tx *store.Tx, name string) bool {
	index, _ := tx.Reserved().MakeHash(x.key)
	if _, exists := index.Get(name); exists {
		return true
	}
	limit := records.LimitNow(tx, min(maxAllAbsences, records.Affordable(tx))/x.divisor, index.Len())
	for dropped := 0; dropped < 2 && index.Len() > 0 && index.Len() >= limit; dropped++ {
		oldest := index.FirstToExpire(store.LogClock)
		index.Remove(oldest)
		size, names := handler.MustCutUvarint(oldest)
		if pool, member := names[:size], names[size:]; !tx.Holds().Has(pool) { // or it stays for its day
			removeHidden(tx, hiddenkey.AbsencesPrefix, pool, member)
		}
	}
	return limit > 0
}
