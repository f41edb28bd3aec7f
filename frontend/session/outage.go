package session

import (
	"cmp"
	"time"

	"coordd/commands/core"
	"coordd/frontend/session/internal/routing"
	"coordd/resp"
)

// The later commands that a connection has received when one fails for lack of a quorum must not run ahead of it.
// They may be the rest of its pipeline, or independent requests that a client multiplexes. Only their age tells:
//
//   - If all of them came in the first half of its timeout, they are taken for a pipeline. They fail too, each once it
//     has waited about as long. Closing the connection instead could make the client resend the pipeline's beginning.
//   - Otherwise those before a long pause in that half fail, or else those that came together with it. The younger ones
//     must neither fail nor run, so the connection ends at the first of them that the failure concerns. A client
//     can safely resend what has no reply. With watched keys they fail instead, since it would resend
//     a transaction without its WATCH.

// These are fractions of the request timeout.
const (
	readAheadFraction    = 64  // after which the input behind a command is read
	togetherFraction     = 256 // within which that input counts as sent together with it
	earlyFailureFraction = 8   // by which a command may fail before its own timeout
)

// ReadAheadAfter returns the resp.Server.ReadAheadAfter that lets sessions tell the age of waiting commands.
func (h *Handler) ReadAheadAfter() time.Duration {
	return max(h.node.RequestTimeout/readAheadFraction, 10*time.Millisecond)
}

// outage is the failure of a command for lack of a quorum, for as long as it concerns the connection's later commands.
type outage struct {
	err    error         // nil if the commands that are being served need not fail
	groups core.GroupSet // whose commands fail with err
	closes core.GroupSet // whose commands are too young for that, and end the connection

	input   markedInput // nil for the parts of a single command
	timeout time.Duration
	began   time.Time     // of the commands that are being served
	cutoff  time.Time     // later arrivals are too young
	minWait time.Duration // before an older one fails
}

// markedInput tells the commands that had arrived at some time from later ones. *resp.Conn implements it.
type markedInput interface {
	MarkInput()
	InputMarked() bool
	MarkedArrivals() resp.Arrivals
}

// add must precede the reply to the command that has failed. It may block.
func (o *outage) add(groups core.GroupSet, err error) {
	first := o.err == nil
	isNew := first || groups&^o.groups != 0
	o.err = cmp.Or(o.err, err)
	o.groups |= groups | o.closes
	o.closes = 0
	if !isNew || o.input == nil {
		return
	}
	failed := time.Now()
	o.input.MarkInput()
	if first {
		o.setCutoff(failed)
	}
}

// setCutoff decides which of the marked commands share a failure.
func (o *outage) setCutoff(failed time.Time) {
	arrivals := o.input.MarkedArrivals()
	waited := min(failed.Sub(o.began), o.timeout)
	o.minWait = o.timeout - o.timeout/earlyFailureFraction
	switch firstHalf := failed.Add(-o.timeout / 2); {
	case waited < o.timeout/2: // it was no timeout, so they need none either
		o.cutoff, o.minWait = arrivals.Last, 0
	case !arrivals.Last.After(firstHalf):
		o.cutoff = arrivals.Last
	case !arrivals.BeforePause.After(firstHalf):
		o.cutoff = arrivals.BeforePause
	default:
		o.cutoff = failed.Add(o.timeout/togetherFraction - waited)
	}
}

// advance precedes the commands of each read, and returns how long they must wait before they fail.
func (o *outage) advance(watching bool) time.Duration {
	if o.err == nil && o.closes == 0 {
		return 0
	}
	arrived := o.input.MarkedArrivals().Served
	switch {
	case !o.input.InputMarked():
		o.err, o.groups, o.closes = nil, 0, 0
	case o.err != nil && (watching || !arrived.After(o.cutoff)):
		return o.minWait - time.Since(arrived)
	default:
		o.closes |= o.groups
		o.err, o.groups = nil, 0
	}
	return 0
}

// covers reports whether a command on some groups must fail. One that has none finds its groups later.
func (o *outage) covers(groups core.GroupSet) bool {
	return o.groups == core.AllGroups || o.groups&groups != 0
}

// coversAll reports whether none of the groups is left.
func (o *outage) coversAll(groups core.GroupSet) bool { return groups&^o.groups == 0 }

// stoppedByFailure returns the groups that the failure of a command on some groups stops. On an ordered connection
// a write stops all. A read has no effect that later commands could miss, so it spares those that have a leader.
func (x *executor) stoppedByFailure(groups core.GroupSet, isRead bool) core.GroupSet {
	down := x.node.leaderless(x.router.Layout)
	if !isRead || groups&down == 0 {
		down |= groups
	}
	noneLeft := x.router.Active&^down == 0
	if x.keepsOrder() && (!isRead || noneLeft) {
		return core.AllGroups
	}
	return down
}

func (n *Node) leaderless(layout *routing.Layout) (groups core.GroupSet) {
	for group := range layout.Owned {
		if !n.Replication.HasLeader(group) {
			groups |= 1 << group
		}
	}
	return groups
}

// followOutage precedes the commands of each read, and reports whether to serve them.
func (s *Session) followOutage() bool {
	if left := s.outage.advance(len(s.tx.Watched) > 0); left > 0 {
		s.Suspend(func() {
			select {
			case <-time.After(left):
			case <-s.wire.Gone():
			}
		})
	}
	if s.outage.closes == core.AllGroups {
		s.end()
		s.wire.CloseAfterFlush()
		return false
	}
	return true
}

// stopIfTooYoung ends the connection at an op that may neither run nor fail yet.
func (s *Session) stopIfTooYoung(o *op) {
	if !o.writes() || o.groups&s.outage.closes == 0 {
		return
	}
	if len(s.tx.Watched) > 0 || o.tx != nil && len(o.tx.Watched) > 0 {
		o.fail(s.node.Unavailable)
		return
	}
	o.answer(resp.Several()) // no reply
	s.end()
}
