package store

// alarmKey is a hash whose only field expires when the alarm is due.
const alarmKey = "alarm"

// LeaseTime returns the reading of the lease clock (ms) at the last entry or, in a view, at the
// view's time.
func (tx *Tx) LeaseTime() int64 { return tx.turn.now + tx.s.head.offsets[LeaseClock] }

// SetAlarm makes NextDeadline ask for an entry at a time on the lease clock, unless the alarm of
// this database, Leases, Feeds or Once, is already set for earlier. A feature that keeps its own
// deadlines behind one alarm can spread a backlog over entries without holding up reads.
func (tx *Tx) SetAlarm(at int64) {
	if h, _ := tx.Hash(alarmKey); h != nil && h.MemberDeadline("") <= at {
		return
	}
	h, _ := tx.MakeHash(alarmKey)
	h.Put("", "")
	h.SetMemberDeadline("", at)
}

// AlarmPending reports whether the database's alarm is set and not yet due.
func (tx *Tx) AlarmPending() bool { return tx.find(alarmKey) != nil }
