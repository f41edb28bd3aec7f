package store

// alarmKey is a hash whose only field expires when the alarm is due.
const alarmKey = "alarm"

// LeaseTime returns the reading of the lease clock (ms) at the last entry or, in a view, at the
// view's time.
func (tx *Tx) LeaseTime() int64 { return tx.turn.now + tx.s.head.offsets[LeaseClock] }

// SetAlarm makes NextDeadline ask for an entry at a time on the lease clock, unless the alarm of
// this database, Leases, Feeds or Once, is already set for earlier. A feature that keeps its own
// deadlines behind one alarm can spread a backlog over entries without holding up reads.
func (tx *Tx) SetAlarm(at int64) { tx.setAlarm(Expiry{LeaseClock, at}) }

// SetAlarmIn is SetAlarm for the next part of a backlog, which PostponeLeases must not delay again.
func (tx *Tx) SetAlarmIn(ms int64) {
	if tx.LeasesPostponed() {
		tx.setAlarm(tx.ExpiryIn(LogClock, ms))
	} else {
		tx.SetAlarm(tx.LeaseTime() + ms)
	}
}

func (tx *Tx) setAlarm(e Expiry) {
	if h, _ := tx.Hash(alarmKey); h != nil && !tx.s.head.precedes(e, h.MemberExpiry("")) {
		return
	}
	h, _ := tx.MakeHash(alarmKey)
	h.Put("", "")
	h.SetMemberExpiry("", e)
}

// AlarmPending reports whether the database's alarm is set and not yet due.
func (tx *Tx) AlarmPending() bool { return tx.find(alarmKey) != nil }
