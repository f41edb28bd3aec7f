package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"
)

// lease is something that the server gives for a time, and that is kept by
// asking for more again and again. Its context ends with it.
type lease struct {
	ttl   time.Duration
	every time.Duration // between renewals
	// renew asks for another ttl. held false: it is gone. An error: not known.
	renew func(ctx context.Context) (held bool, err error)
	// followUp runs after a successful renewal, unless it is still running. It may take long, and
	// does not prolong the lease. May be nil.
	followUp func(ctx context.Context) (held bool, err error)
	// late is called when a renewal may have been granted after the end. May be nil.
	late func()
	// parent, if set, ends this lease when it ends.
	parent *lease
	// onLoss is told once why the lease was lost. May be nil.
	onLoss func(cause string)
	// outlast, if set, has the renewals go on after the TTL has passed without an answer, until it ends or the
	// server refuses one. The lease stays lost for its holder, but the server may have kept it through an outage.
	outlast context.Context

	ctx         context.Context
	cancel      context.CancelCauseFunc
	outcomes    chan outcome
	attempts    sync.WaitGroup
	followingUp atomic.Bool
	reported    atomic.Bool // to onLoss

	mu      sync.Mutex  // guards what follows
	until   time.Time   // when it counts as lost
	timer   *time.Timer // fires then
	failure error       // of the last renewal that ended
}

// outcome is that of one attempt to renew.
type outcome struct {
	sent time.Time
	held bool
	err  error
}

// keep begins to keep a lease that was granted by a request sent at sent. The
// lease ends with release, or by itself.
func (l *lease) keep(sent time.Time) {
	ctx := context.Background()
	if l.parent != nil {
		ctx = l.parent.ctx
	}
	l.ctx, l.cancel = context.WithCancelCause(ctx)
	l.outcomes = make(chan outcome)
	l.mu.Lock()
	l.until = l.end(sent)
	l.timer = time.AfterFunc(time.Until(l.until), l.expire)
	l.mu.Unlock()
	l.attempts.Go(func() { l.run(sent) }) // counted, so that release cannot miss an attempt that is starting
}

// end is when a lease that was granted by a request sent at sent counts as lost:
// before the server can think so.
func (l *lease) end(sent time.Time) time.Time { return sent.Add(l.ttl - l.ttl/10) }

// renewalsEnded is closed when no more renewals are wanted.
func (l *lease) renewalsEnded() <-chan struct{} { return cmp.Or(l.outlast, l.ctx).Done() }

// run renews until the lease ends. It does not wait for an unanswered renewal before it sends
// the next, which may find another node.
func (l *lease) run(sent time.Time) {
	pace := newPacer(sent, l.every)
	defer pace.timer.Stop()
	for {
		select {
		case <-l.renewalsEnded():
			l.lose("its lease was lost") // unless it has ended by itself
			return
		case <-pace.timer.C:
			l.attempts.Go(l.attempt)
			pace.sent()
		case o := <-l.outcomes:
			l.mu.Lock()
			l.failure = o.err
			l.mu.Unlock()
			switch {
			case errors.Is(o.err, redis.ErrClosed) && l.ctx.Err() != nil:
				return
			case o.err != nil:
				pace.failed()
			case !o.held:
				l.lose(causeGone)
				return
			default:
				l.prolong(o.sent)
			}
		}
	}
}

// attempt renews once. It does not end with the lease: who stops listening to an
// answer does not know what was granted.
func (l *lease) attempt() {
	ctx, cancel := context.WithTimeout(context.Background(), l.ttl)
	defer cancel()
	o := outcome{sent: time.Now()}
	o.held, o.err = l.renew(ctx)
	select {
	case l.outcomes <- o:
		if o.held {
			l.runFollowUp(ctx)
		}
	case <-l.renewalsEnded():
		if l.late != nil && (o.held || o.err != nil) {
			l.late()
		}
	}
}

func (l *lease) runFollowUp(ctx context.Context) {
	if l.followUp == nil || l.ctx.Err() != nil || !l.followingUp.CompareAndSwap(false, true) {
		return
	}
	defer l.followingUp.Store(false)
	if held, err := l.followUp(ctx); err == nil && !held {
		l.lose(causeGone)
	}
}

// prolong reads the clock: a reply that comes after the deadline may confirm a renewal that will fail.
func (l *lease) prolong(sent time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if end := l.end(sent); end.After(l.until) && time.Now().Before(l.until) && l.ctx.Err() == nil {
		l.until = end
		l.timer.Reset(time.Until(end))
	}
}

// causeGone explains a loss that a reply has shown.
const causeGone = "the server no longer has it: it expired, or another client removed it"

// expire ends a lease whose time is up.
func (l *lease) expire() {
	l.mu.Lock()
	failure := l.failure
	l.mu.Unlock()
	if failure != nil {
		l.lose(fmt.Sprintf("no renewal was confirmed within its TTL of %v; the last failed with: %v", l.ttl, failure))
	} else {
		l.lose(fmt.Sprintf("no renewal was confirmed within its TTL of %v: no node answered, or this process was paused", l.ttl))
	}
}

// lose is stop with ErrLost. It reports the cause first, since a program may exit at a loss, but a
// log that blocks does not delay the end for long.
func (l *lease) lose(cause string) {
	released := errors.Is(context.Cause(l.ctx), ErrReleased)
	if l.onLoss != nil && !released && l.reported.CompareAndSwap(false, true) {
		defer time.AfterFunc(l.ttl/100, func() { l.cancel(ErrLost) }).Stop()
		l.onLoss(cause)
	}
	l.stop(ErrLost)
}

// logLoss returns an onLoss for a thing with a name. A nil logger means the standard one.
func logLoss(logger *log.Logger, what, name string) func(cause string) {
	return func(cause string) { cmp.Or(logger, log.Default()).Printf("coordd: lost %s %q: %s", what, name, cause) }
}

// stop ends the lease on this side; the first cause counts.
func (l *lease) stop(cause error) {
	l.cancel(cause)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.timer != nil {
		l.timer.Stop()
	}
}

// release is stop for a lease that is given back. It returns when no renewal is
// on its way, or when one takes long.
func (l *lease) release() {
	l.stop(ErrReleased)
	idle := make(chan struct{})
	go func() { // ends with the last attempt
		l.attempts.Wait()
		close(idle)
	}()
	timer := time.NewTimer(l.ttl / 3)
	defer timer.Stop()
	select {
	case <-idle:
	case <-timer.C:
	}
}

// err is nil as long as the lease is held. It looks at the clock: a process that
// was stopped goes on before its timers do.
func (l *lease) err() error {
	if l.parent != nil {
		l.parent.err() // ends l.ctx too if the parent's time is up
	}
	l.mu.Lock()
	over := !time.Now().Before(l.until)
	l.mu.Unlock()
	if over {
		l.expire()
	}
	return context.Cause(l.ctx)
}

// deadline is when the lease counts as lost unless it is renewed.
func (l *lease) deadline() time.Time {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.parent != nil {
		if until := l.parent.deadline(); until.Before(l.until) {
			return until
		}
	}
	return l.until
}

// under is a context that ends with ctx or with the lease, whichever is first.
func (l *lease) under(ctx context.Context) context.Context {
	under, cancel := context.WithCancelCause(ctx)
	forget := context.AfterFunc(l.ctx, func() { cancel(context.Cause(l.ctx)) })
	context.AfterFunc(under, func() { forget() }) // a lease may outlive many works
	return under
}
