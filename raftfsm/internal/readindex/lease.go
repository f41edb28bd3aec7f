package readindex

import (
	"sync/atomic"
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
	until atomic.Int64 // on the boot clock, in ns
	term  atomic.Uint64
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

func (l *lease) extend(term uint64, heard, timeout time.Duration) {
	l.term.Store(term)
	l.until.Store(int64(heard + timeout - timeout/leaseMargin))
}

// leased returns a read index if the lease holds. It notes the index before it reads the clock,
// so that a pause between the two cannot make the index stale.
func (rd *Reader) leased() (point, bool) {
	if rd.confirmer.cfg.Lease == 0 {
		return point{}, false
	}
	p := rd.unconfirmed()
	if p.term == 0 || rd.lease.term.Load() != p.term || rd.replica.ReadNeedsTick(p.now) {
		return point{}, false
	}
	now := rd.confirmer.cfg.Clock()
	return p, now != 0 && int64(now) < rd.lease.until.Load() && rd.replica.Transport.TransferTerm() != p.term
}
