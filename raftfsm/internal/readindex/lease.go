package readindex

import (
	"time"

	"golang.org/x/sys/unix"
)

// lease is the leader lease. Until it ends no other node can have been elected, so the leader
// may answer reads without asking.
//
// A voter that grants leases and heard from its leader at time t refuses its vote until t plus its
// heartbeat timeout. The lease runs from the oldest such moment that a majority reported, counted
// back from before the round was sent, for the shortest of their timeouts. A restarted node has
// forgotten t; see AwaitLeases. A leader gives up its lease before it transfers leadership.
type lease struct {
	term  uint64
	until time.Duration // on the boot clock
}

// leaseMargin divides the heartbeat timeout into the part that is given up for clock drift.
const leaseMargin = 4

// bootTime returns the time since the machine started, including suspension.
func bootTime() time.Duration {
	var ts unix.Timespec
	if unix.ClockGettime(bootClock, &ts) != nil {
		return 0 // no lease ever holds: every read asks the majority
	}
	return time.Duration(ts.Nano())
}

func newLease(term uint64, heard, timeout time.Duration) *lease {
	return &lease{term, heard + timeout - timeout/leaseMargin}
}

// leased returns a read index if the lease holds. It notes the index before it reads the clock,
// so that a pause between the two cannot make the index stale.
func (rd *Reader) leased() (point, bool) {
	l := rd.lease.Load()
	if l == nil {
		return point{}, false
	}
	p := rd.unconfirmed()
	if l.term != p.term {
		return point{}, false
	}
	now := rd.confirmer.cfg.Clock()
	return p, now != 0 && now < l.until && rd.replica.Transport.TransferTerm() != p.term
}
