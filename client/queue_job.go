package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"coordd/internal/wait"
)

// maxErrorBytes is a little more than the server keeps, so that it makes the cut.
const maxErrorBytes = 600

// job is one delivery of an item. It renews the reservation until one of the transitions in docs/guides/QUEUES.md
// ends it: succeed, fail, postpone or hand back.
type job struct {
	*worker
	reservation
	lease      lease
	stopAsking context.CancelFunc // ends lease.outlast
	shared     *settlement        // its part in a request that may bring the next item; may be nil
}

func (w *worker) start(r reservation) *job {
	j := &job{worker: w, reservation: r, lease: lease{ttl: w.cfg.Lease, every: w.cfg.Lease / 3}}
	j.lease.renew = func(ctx context.Context) (bool, error) {
		return wasHeld(doEarly(ctx, w.db, "EXTEND", w.list, r.Ticket, "PX", millis(w.cfg.Lease)))
	}
	j.lease.outlast, j.stopAsking = context.WithCancel(context.Background())
	j.lease.keep(r.sent)
	return j
}

// run calls the handler and ends the reservation. It returns the next item for its slot, or nil. working
// is the context of Work.
func (j *job) run(working context.Context) (next *reservation) {
	j.execute(working)
	s := j.shared
	switch {
	case s == nil:
		return nil
	case wait.IsClosed(s.done):
		return s.next
	}
	go func() { // the worker has stopped; this ends with the request
		<-s.done
		if s.next != nil {
			j.handBackLate([]*reservation{s.next})
		}
	}()
	return nil
}

func (j *job) execute(working context.Context) {
	if working.Err() != nil || j.lease.err() != nil {
		j.handBack(working)
		return
	}
	switch call, end := j.call(working); {
	case end == timeLimitReached:
		j.failOverdue(working, call)
	case end == stopDeadlineReached:
		j.abandon(working)
	case j.lease.err() != nil && call.ctx.watched.Load(): // its result may only mean that it gave up
		j.handBackLost(working)
	default:
		j.conclude(working, call.err)
	}
}

// conclude makes the transition that a handler's result asks for.
func (j *job) conclude(working context.Context, err error) {
	if err == nil {
		j.succeed(working)
		return
	}
	v := verdictOf(err)
	switch {
	case v.finite && isStop(working, err):
		j.handBack(working)
	case v.postponed:
		j.postpone(working, v.delay)
	default:
		if !v.hasDelay {
			v.delay = j.cfg.retryDelay(j.Tries)
		}
		j.logFailure(j.Item, err, "")
		j.fail(working, err, v)
		j.callHook(j.Item, err)
	}
}

// isStop reports whether a handler has returned the error of the context of Work.
func isStop(working context.Context, err error) bool {
	return working.Err() != nil && (errors.Is(err, working.Err()) || errors.Is(err, context.Cause(working)))
}

func (j *job) succeed(working context.Context) { j.end(working, true, j.command("ACK")) }

// fail has the item retried after the verdict's delay, or dead-lettered.
func (j *job) fail(working context.Context, err error, v verdict) {
	text := textOf(err)
	reason := []any{"ERROR", text[:min(len(text), maxErrorBytes)]}
	commands := [][]any{slices.Concat(j.command("NACK", "DELAY", millis(v.delay)), reason, j.cfg.position())}
	if v.permanent {
		commands = slices.Insert(commands, 0, j.command("DEADLETTER", reason...))
	}
	j.end(working, j.cfg.OnFailure == nil, commands...)
}

// postpone delays the item without using a try.
func (j *job) postpone(working context.Context, delay time.Duration) {
	j.endAlone(working, settleGrace, append(j.command("NACK", "POSTPONE", millis(delay)), j.cfg.position()...))
}

// handBack returns the item without using a try.
func (j *job) handBack(working context.Context) {
	j.endAlone(working, stopGrace, j.command("NACK", "UNTRIED"))
}

// handBackLost reports the loss even if the server still has the reservation, since the job runs again.
func (j *job) handBackLost(working context.Context) {
	err := j.settleWithin(working, stopGrace, j.command("NACK", "UNTRIED"), nil)
	j.finish(cmp.Or(err, fmt.Errorf("%w: ticket %d was not renewed in time, so its job runs again", ErrLost, j.Ticket)))
}

// abandon hands back a job whose handler still runs at the deadline of a stop.
func (j *job) abandon(working context.Context) {
	j.stopLogged.Do(func() {
		j.logf("the StopTimeout of %v has passed, so the running jobs are handed back", j.cfg.StopTimeout)
	})
	j.handBack(working)
}
