package client

import (
	"cmp"
	"context"
	"errors"
	"log"
	"math/rand/v2"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
)

const (
	shortestPollPause = 250 * time.Millisecond
	// shortestWait leaves a waiter time to send its next request, whatever its TTL.
	shortestWait = time.Second
	// probeTimeout exceeds the time that COMMITTED can take.
	probeTimeout = 2 * time.Second
	// unusedTokens is where the tokens begin that no lock reaches.
	unusedTokens int64 = 1 << 62
)

func pollPause() time.Duration { return shortestPollPause + rand.N(shortestPollPause) }

// doPoll sends a waiter's request that does not block. On a Client it uses the connections of those
// that do, so that a crowd of waiters fills only one pool.
func doPoll(ctx context.Context, db Doer, args ...any) *redis.Cmd {
	if _, dialed := db.(*Client); dialed {
		return db.Do(failover.Waiting.With(ctx), args...)
	}
	return doIdempotent(ctx, db, args...)
}

// acquisition asks for a lock until it is granted. While it may block, each request waits in the
// server for a while and overlaps with the next, which keeps the owner's position in the queue.
// Otherwise it polls. Only the goroutine of run changes its fields.
type acquisition struct {
	lock     *Lock
	wait     time.Duration // of one request
	next     *time.Timer   // for the next request
	answers  chan grant
	answered time.Time // when the cluster was last known to work

	patient  bool // it outlasts pressure
	reported bool // the last answer was such a refusal

	blocks   bool
	mayBlock chan bool      // from the waitLimit
	sendWait sender         // nil until it has joined the waitLimit
	waits    sync.WaitGroup // the waiting requests
	leave    func()         // leaves the waitLimit; may be nil
}

// acquire waits out pressure from the start if it is patient, and otherwise from its second request.
func (l *Lock) acquire(ctx context.Context, patient bool) error {
	defer l.endAcquisition()
	if ctx.Err() != nil {
		return context.Cause(ctx)
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	// The waits of a process that falls silent are granted until they end, so they last at most a TTL.
	wait := min(waitOf(l.db), max(l.cfg.TTL, shortestWait))
	a := &acquisition{
		lock: l, wait: wait, next: time.NewTimer(longestWait), patient: patient,
		answers: make(chan grant), answered: time.Now(), mayBlock: make(chan bool),
	}
	defer a.end()
	if poolOf(l.db).size == 0 { // there is no pool to derive a limit from
		a.blocks = true
		a.sendWait = doIdempotent
	}
	return a.run(ctx)
}

func (a *acquisition) run(ctx context.Context) error {
	a.ask(ctx)
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-a.next.C:
			a.patient = true
			a.join(ctx)
			a.ask(ctx)
		case blocks := <-a.mayBlock:
			if blocks && !a.blocks {
				a.next.Reset(0)
			}
			a.blocks = blocks
		case g := <-a.answers:
			if g.err == nil && isTimely(g.sent, a.lock.cfg.TTL) {
				a.lock.hold(g)
				return nil
			}
			if err := a.review(ctx, g); err != nil {
				return err
			}
		}
	}
}

// review decides what follows an answer other than a timely grant. An error ends the acquisition.
func (a *acquisition) review(ctx context.Context, g grant) error {
	ttl := a.lock.cfg.TTL
	switch {
	case g.err == nil: // it may have expired since
		a.try(ctx, doRenewal)
	case errors.Is(g.err, redis.Nil):
		a.join(ctx)
		if !a.blocks {
			a.next.Reset(pollPause())
		}
	case isPressure(g.err) && a.patient:
		if !a.reported {
			cmp.Or(a.lock.cfg.ErrorLog, log.Default()).Printf("waiting for lock %q: %v; retrying", a.lock.name, g.err)
		}
		a.next.Reset(pollPause())
	case isFinal(g.err):
		return g.err
	default:
		a.next.Reset(min(ttl/10, 100*time.Millisecond))
		if time.Since(a.answered) <= ttl {
			return nil
		}
		if !a.clusterWorks(ctx) && ctx.Err() == nil {
			return g.err
		}
	}
	a.answered = time.Now()
	a.reported = isPressure(g.err)
	return nil
}

// clusterWorks tells a slow command from an outage, since both make requests time out. Only an early
// renewal is answered during the first and not during the second. This one renews nothing. Its token
// is new each time, because a node remembers refusals.
func (a *acquisition) clusterWorks(ctx context.Context) bool {
	l := a.lock
	send := sender(doEarly).within(probeTimeout)
	_, err := wasHeld(send(ctx, l.db, "LOCK", l.name, l.cfg.Owner, millis(l.cfg.TTL), "TOKEN", unusedTokens+rand.N(unusedTokens)))
	return err == nil
}

// ask sends a request, and schedules the next.
func (a *acquisition) ask(ctx context.Context) {
	if !a.blocks {
		a.try(ctx, sender(doPoll).routed(routeTo(a.lock.name)))
		a.next.Reset(a.wait)
		return
	}
	l := a.lock
	send := l.session.request(a.sendWait)
	l.open.Add(1)
	a.waits.Add(1)
	l.lease.attempts.Go(func() {
		defer a.waits.Done()
		l.request(ctx, send, a.wait, a.answers)
	})
	a.next.Reset(a.wait * 3 / 4)
}

// try sends a request that does not wait.
func (a *acquisition) try(ctx context.Context, via sender) {
	l := a.lock
	send := l.session.request(via)
	l.open.Add(1)
	l.tries.Go(func() { l.request(ctx, send, 0, a.answers) })
}

// join asks the client's waitLimit for permission to block, unless it has asked already.
func (a *acquisition) join(ctx context.Context) {
	if a.sendWait != nil {
		return
	}
	db := a.lock.db
	limit, release := waitLimits.use(db, func() *waitLimit { return newWaitLimit(failover.WaitSlots(poolOf(db).size)) })
	admitted, leave := context.WithCancel(context.Background())
	a.sendWait = limit.send
	a.leave = leave
	mayBlock := func(blocks bool) {
		select {
		case a.mayBlock <- blocks:
		case <-ctx.Done():
		}
	}
	go func() { // ends with leave
		defer release()
		limit.admit(admitted, waiter{lock: a.lock.name, wanted: ctx, mayBlock: mayBlock, view: a.viewLock})
	}()
}

func (a *acquisition) viewLock(ctx context.Context) lockView {
	info, err := doPoll(ctx, a.lock.db, "LOCKINFO", a.lock.name).Result()
	view := lockView{denied: isDenied(err)}
	holders, _ := fields(info)["holders"].([]any)
	for _, holder := range holders {
		token, _ := fields(holder)["token"].(int64)
		view.newest = max(view.newest, token)
	}
	return view
}

func (a *acquisition) end() {
	a.next.Stop()
	if a.leave != nil {
		go func() { // ends with the last request
			a.waits.Wait()
			a.leave()
		}()
	}
}
