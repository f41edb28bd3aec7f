package store

// alarmKey is a hash whose only field expires when the alarm is due.
const alarmKey = "alarm"

// Alarm asks for a log entry on behalf of a hidden database: Leases, Feeds or Once. A feature that keeps its
// own deadlines behind one alarm can spread a backlog over entries without holding up reads.
type Alarm struct{ tx *Tx }

// Alarm returns the alarm of the database of tx.
func (tx *Tx) Alarm() Alarm { return Alarm{tx} }

// Set makes Store.NextDeadline ask for an entry at a time on the lease clock, unless the alarm is already set
// for earlier.
func (a Alarm) Set(at int64) { a.set(Expiry{LeaseClock, at}) }

// SetIn is Set for the next part of a backlog, which Clocks.PostponeLeases must not delay again.
func (a Alarm) SetIn(ms int64) {
	if a.tx.Clocks().LeasesPostponed() {
		a.set(a.tx.ExpiryIn(LogClock, ms))
	} else {
		a.Set(a.tx.Clocks().LeaseTime() + ms)
	}
}

func (a Alarm) set(e Expiry) {
	if h, _ := a.tx.Hash(alarmKey); h != nil && !a.tx.s.head.precedes(e, h.MemberExpiry("")) {
		return
	}
	h, _ := a.tx.MakeHash(alarmKey)
	h.Put("", "")
	h.SetMemberExpiry("", e)
}

// Pending reports whether the alarm is set and not yet due.
func (a Alarm) Pending() bool { return a.tx.find(alarmKey) != nil }
