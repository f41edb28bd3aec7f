package store

import "coordd/store/internal/trie"

// HolderDeadlines are the deadlines on the lease clock of lock holders, members and reservations.
type HolderDeadlines struct{ tx *Tx }

// HolderDeadlines returns the holders' deadlines in the database of tx.
func (tx *Tx) HolderDeadlines() HolderDeadlines { return HolderDeadlines{tx} }

// expiring is a collection whose members can have deadlines.
type expiring interface {
	MemberExpiry(m string) Expiry
	SetMemberExpiry(m string, e Expiry)
}

// find finds a lock holder, member or reservation of a key that has a deadline on the lease clock.
func (d HolderDeadlines) find(key, member string) (in keyPart, at int64) {
	for _, part := range d.tx.partsOf(key) {
		if e := trie.Get(&part.db.keys, part.position(part.key), part.key); e != nil && e.obj != nil {
			if c, ok := e.collection().self.(expiring); ok && c.MemberExpiry(member).Clock == LeaseClock && c.MemberExpiry(member).At != 0 {
				return part, c.MemberExpiry(member).At
			}
		}
	}
	return in, 0
}

// Has reports whether a lock holder, member or reservation of a key has a deadline on the lease clock.
func (d HolderDeadlines) Has(key, member string) bool {
	_, at := d.find(key, member)
	return at != 0
}

// Extend makes a holder's deadline, if it has not expired, at least ms away.
func (d HolderDeadlines) Extend(key, member string, ms int64) {
	part, at := d.find(key, member)
	if at == 0 || at >= d.tx.Clocks().LeaseTime()+ms || d.tx.s.head.reached(Expiry{LeaseClock, at}) {
		return
	}
	if pos, e := part.live(part.key); e != nil {
		o := part.own(pos, e)
		part.markOpen(pos, e.Name(), o)
		o.self.(expiring).SetMemberExpiry(member, Expiry{LeaseClock, d.tx.Clocks().LeaseTime() + ms})
	}
}

// Delay moves a holder's deadline by ms, but not to more than limit away.
func (d HolderDeadlines) Delay(key, member string, ms, limit int64) {
	_, at := d.find(key, member)
	d.Extend(key, member, min(at-d.tx.Clocks().LeaseTime()+ms, limit))
}
