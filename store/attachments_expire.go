package store

import (
	"cmp"
	"slices"
	"strings"

	"coordd/internal/features"
)

// Expire ends the attachments of up to WarmAtOnce leases with the effects of a deadline, and returns their number. It
// first passes their waiters, if any, to fail. It ends the running command, as Done does.
func (as Attachments) Expire(ids []string, fail func(waiters []string)) int {
	as.prefetch(ids)
	all, waiters := as.ofAll(ids)
	if len(waiters) > 0 {
		fail(waiters)
		all, _ = as.ofAll(ids) // reverting a waiter's command detaches what it took
	}
	as.tx.Done()
	all, held := as.withoutHeld(all)
	as.tx.turn.ending = ids
	as.expire(all)
	as.tx.turn.ending = nil
	for _, id := range ids {
		as.dropIndex(id)
	}
	for _, a := range held { // Holds.Remove reports their leases as foreign, which has them ended again
		as.add(as.LeaseOf(a), a)
		as.tx.Done()
	}
	return len(all) + len(waiters)
}

// Revoke is Expire for leases that their holders have ended. OnExpiredMembers does not hear of their members.
func (as Attachments) Revoke(ids []string, fail func(waiters []string)) int {
	as.tx.turn.revoking = true
	defer func() { as.tx.turn.revoking = false }()
	return as.Expire(ids, fail)
}

func (as Attachments) withoutHeld(all []Attachment) (free, held []Attachment) {
	free = slices.DeleteFunc(all, func(a Attachment) bool {
		isHeld := as.tx.s.isHeld(&as.tx.s.dbs[a.database()], a.Key)
		if isHeld {
			held = append(held, a)
		}
		return isHeld
	})
	return free, held
}

func (as Attachments) ofAll(ids []string) (all []Attachment, waiters []string) {
	all = make([]Attachment, 0, len(ids))
	for _, id := range ids {
		_, attached := as.tx.On(Leases).Size(indexPrefix + id)
		all = slices.Grow(all, attached)
		as.each(id, func(a Attachment) bool {
			if a.Kind == AttachedWaiter {
				waiters = append(waiters, a.Name)
			} else {
				all = append(all, a)
			}
			return true
		})
	}
	return all, waiters
}

func (as Attachments) expire(all []Attachment) {
	now := Expiry{LogClock, max(as.tx.Clocks().ExpiryTime(), 1)}
	// All deadlines of a key are set before it is looked up again, so that they expire in order.
	all = sortedByKey(all)
	for fetched := 0; len(all) > 0; {
		if fetched <= 0 {
			fetched = min(len(all), WarmAtOnce)
			as.prefetchKeys(all[:fetched])
		}
		n := 1
		for n < len(all) && compareKeys(all[n], all[0]) == 0 {
			n++
		}
		as.tx.On(all[0].database()).expireIn(all[0].Key, all[:n], now)
		all, fetched = all[n:], fetched-n
	}
	as.tx.Done()
}

// database returns the number of the database that has a's key.
func (a Attachment) database() int {
	if a.Kind == AttachedReserved {
		return reserved + a.DB
	}
	return a.DB
}

func compareKeys(a, b Attachment) int {
	return cmp.Or(cmp.Compare(a.database(), b.database()), strings.Compare(a.Key, b.Key))
}

// sortedByKey sorts stably. It sorts indexes, because a stable sort in place moves each item many times.
func sortedByKey(all []Attachment) []Attachment {
	if slices.IsSortedFunc(all, compareKeys) {
		return all
	}
	order := make([]int, len(all))
	for i := range order {
		order[i] = i
	}
	slices.SortFunc(order, func(i, j int) int { return cmp.Or(compareKeys(all[i], all[j]), i-j) })
	sorted := make([]Attachment, len(all))
	for to, from := range order {
		sorted[to] = all[from]
	}
	return sorted
}

// expireIn ends attachments of one key.
func (tx *Tx) expireIn(key string, all []Attachment, now Expiry) {
	before := tx.s.head.changes
	pos, e := tx.live(key)
	if e == nil {
		return
	}
	if e.kind() == StringType {
		tx.expireKey(pos, e)
		return
	}
	intact := tx.s.head.changes == before // none has just expired by itself
	if intact && tx.FeatureVersion() >= features.V4 && !slices.ContainsFunc(all, func(a Attachment) bool { return a.Kind != AttachedMember }) {
		tx.removeAttached(pos, e, all)
		return
	}
	o := tx.own(pos, e)
	tx.markOpen(pos, e.Name(), o)
	for _, a := range all {
		switch {
		case tx.Attachments().LeaseOf(a) == "": // it has just expired by itself
		case a.Kind == AttachedTicket:
			o.expireTicket(parseTicket(a.Name))
		default:
			o.self.(interface{ SetMemberExpiry(string, Expiry) }).SetMemberExpiry(a.Name, now)
		}
	}
	tx.Done()
	tx.live(key)
	tx.Done()
}

// removeAttached expires attached members in the order of equal deadlines, without the cost of
// giving each a deadline first.
func (tx *Tx) removeAttached(pos uint64, e *entry, all []Attachment) {
	names := make([]string, len(all))
	for i, a := range all {
		names[i] = a.Name
	}
	slices.SortFunc(names, func(a, b string) int { return cmp.Or(len(a)-len(b), strings.Compare(a, b)) })
	names = slices.Compact(names) // a lease may be named twice
	if _, attached := tx.Reserved().Size(all[0].record()); attached == len(names) {
		tx.Reserved().discard(all[0].record()) // so that they need not be detached one by one
	}
	tx.expireMembers(pos, e, func(_ *object, remove func(string) bool) int {
		for _, m := range names {
			remove(m)
		}
		return len(names)
	})
	tx.Done()
}

// prefetch loads the indexes of leases, and the keys that their caller deletes next, into the CPU cache.
func (as Attachments) prefetch(ids []string) {
	var keys [WarmAtOnce]string
	for i, id := range ids {
		keys[i] = indexPrefix + id
	}
	as.tx.s.Warm(Leases, keys[:len(ids)])
	as.tx.s.Warm(Leases, ids)
}

// prefetchKeys loads the keys and records of up to WarmAtOnce attachments into the CPU cache. They
// are usually in one database.
func (as Attachments) prefetchKeys(all []Attachment) {
	var keys, records [WarmAtOnce]string
	for i, a := range all {
		keys[i], records[i] = a.Key, a.record()
	}
	as.tx.s.Warm(all[0].DB, keys[:len(all)])
	as.tx.s.Warm(reserved+all[0].DB, records[:len(all)])
}
