package store

// deadlineCheck is what a view knows about deadlines. The zero value checks nothing.
type deadlineCheck struct {
	until  int64 // log time
	anyDue bool  // the store has a deadline up to then
	urgent bool  // the store has one that is no TTL; see NextUrgentDeadline
	met    bool  // the read depends on one

	// A tentative read is counted only if it is not repeated.
	tentative    bool
	hits, misses uint64
}

func (s *Store) checkUntil(logTime int64) deadlineCheck {
	next, urgent := s.nextAny, s.nextUrgent
	return deadlineCheck{
		until:  logTime,
		anyDue: next != 0 && next <= logTime,
		urgent: urgent != 0 && urgent <= logTime,
	}
}

// DeadlineCheck tells whether a read depends on a deadline that has passed but not taken effect; see overdue.go.
type DeadlineCheck struct{ tx *Tx }

// DeadlineCheck returns the check of the view's running read.
func (tx *Tx) DeadlineCheck() DeadlineCheck { return DeadlineCheck{tx} }

// Begin begins a read in a view that will be repeated if it depends on a deadline up to a log time, or
// up to that of the last entry if that is later. TakeOverdue must end it.
func (d DeadlineCheck) Begin(logTime int64) {
	tx := d.tx
	tx.turn.check = tx.s.checkUntil(max(logTime, tx.s.head.now))
	tx.turn.check.tentative = tx.turn.check.anyDue
}

// TakeOverdue reports whether a view has read something that is due but not removed yet, since the last call.
func (d DeadlineCheck) TakeOverdue() bool {
	c := &d.tx.turn.check
	met := c.met
	if c.tentative && !met {
		d.tx.s.access.hits.Add(c.hits)
		d.tx.s.access.misses.Add(c.misses)
	}
	c.met, c.tentative = false, false
	return met
}

// AddWatch makes a view overdue if the next entry may expire something that w covers. It does not
// wait for a backlog, whose events the watcher must go on reading.
func (d DeadlineCheck) AddWatch(w Watch) {
	tx := d.tx
	if tx.turn.check.anyDue && (w.Prefix || tx.changes(w.Key, tx.stored(w.Key))) {
		tx.dependOnTime()
	}
}

// WillRepeat reports whether the reply of the running read will be discarded. The read should then stop,
// because what it gets from the store may be incomplete.
func (d DeadlineCheck) WillRepeat() bool { return d.tx.turn.check.tentative && d.tx.turn.check.met }

// OnlyToStop makes the rest of a read depend on no deadline after an ExpiryStop, if there is one.
func (d DeadlineCheck) OnlyToStop() {
	tx := d.tx
	if c := &tx.turn.check; c.anyDue && tx.ExpiryStop().Active() {
		tentative := c.tentative
		*c = tx.s.checkUntil(tx.Clocks().ExpiryTime())
		c.tentative = tentative
	}
}

// UntilDuringStop returns the log time up to which a view has checked deadlines, or 0 unless expiry is stopped.
func (d DeadlineCheck) UntilDuringStop() int64 {
	if !d.tx.ExpiryStop().Active() {
		return 0
	}
	return d.tx.turn.check.until
}
