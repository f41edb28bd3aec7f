package client

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/client/internal/failover"
	"coordd/internal/wait"
)

// shortestTurn is how long a waiter keeps a turn that it did not have to queue for.
const shortestTurn = time.Second

// waitLimits is global because the callers' clients have no place for it.
var waitLimits registry[Doer, *waitLimit]

// waitLimit bounds the connections of one client's lock waiters, and lets none of them starve.
//
// A waiter blocks in the server's queue while it has a slot or a turn, and polls otherwise. It keeps
// a slot to the end. Of those without one, the first for each lock takes turns. It queues for a turn
// only once its lock has gone to another owner, so standing campaigns do not compete with a waiter
// for a busy lock. Each turn that it queues for is twice as long, so one outlasts the server's queue.
//
// The channels serve blocked goroutines in order of arrival.
type waitLimit struct {
	slots    chan struct{}                   // a semaphore
	turns    chan struct{}                   // a semaphore
	handover chan struct{}                   // passes a turn to a queued waiter
	firsts   registry[string, chan struct{}] // for each lock, a semaphore of one
	pooled   atomic.Int32                    // waiting requests in the application's pool
}

// waiter is an acquisition as its waitLimit sees it.
type waiter struct {
	lock     string
	wanted   context.Context                // ends with the acquisition
	mayBlock func(bool)                     // tells it to block, or to poll
	view     func(context.Context) lockView // looks at the lock
}

// lockView is what a polling waiter can learn about its lock.
type lockView struct {
	newest int64 // the largest token of a holder; 0 if there is none, or no reply
	denied bool  // the user may not ask
}

func newWaitLimit(slots int) *waitLimit {
	return &waitLimit{
		slots:    make(chan struct{}, slots),
		turns:    make(chan struct{}, failover.WaitTurns),
		handover: make(chan struct{}),
	}
}

// admit directs a waiter until ctx ends, which is when its requests no longer occupy connections.
func (l *waitLimit) admit(ctx context.Context, w waiter) {
	if l.awaitSlot(ctx, w) {
		w.mayBlock(true)
		<-ctx.Done()
		<-l.slots
	}
}

func (l *waitLimit) awaitSlot(ctx context.Context, w waiter) bool {
	first, release := l.firsts.use(w.lock, func() chan struct{} { return make(chan struct{}, 1) })
	defer release()
	if !take(w.wanted, first) {
		return false
	}
	makeWay := sync.OnceFunc(func() { <-first })
	defer makeWay()
	if tryTake(l.slots) {
		return true
	}
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	var turns sync.WaitGroup
	turns.Go(func() { l.takeTurns(ctx, w) })
	hasSlot := take(w.wanted, l.slots)
	makeWay()
	if hasSlot {
		stop()
	}
	turns.Wait()
	return hasSlot
}

func (l *waitLimit) takeTurns(ctx context.Context, w waiter) {
	length := shortestTurn
	for {
		if !l.takeFreeTurn(ctx, w) {
			select {
			case l.turns <- struct{}{}:
			case <-l.handover:
			case <-ctx.Done():
				return
			}
			length *= 2
		}
		w.mayBlock(true)
		wait.Sleep(ctx, length)
		select {
		case l.handover <- struct{}{}:
		case <-ctx.Done():
			<-l.turns
		}
		if ctx.Err() != nil {
			return
		}
		w.mayBlock(false)
	}
}

// takeFreeTurn waits for a turn that nobody is queued for. It gives up once the waiter has been passed.
func (l *waitLimit) takeFreeTurn(ctx context.Context, w waiter) bool {
	var before int64
	for !tryTake(l.turns) {
		view := w.view(ctx)
		if before == 0 {
			before = view.newest
		}
		if view.denied || view.newest > before || !wait.Sleep(ctx, pollPause()) {
			return false
		}
	}
	return true
}

// send is the sender for a waiting request. It leaves half of the application's pool to other commands.
func (l *waitLimit) send(ctx context.Context, db Doer, args ...any) *redis.Cmd {
	pooled := int(l.pooled.Add(1))
	pool := poolOf(db)
	if canHaveSpare(db) && (pooled > pool.size/2 || pool.isCrowded()) {
		l.pooled.Add(-1)
		return doSpare(ctx, db, failover.Waiting, args)
	}
	defer l.pooled.Add(-1)
	return doPromptly(ctx, db, failover.Waiting, args)
}

func take(ctx context.Context, semaphore chan<- struct{}) bool {
	select {
	case semaphore <- struct{}{}:
		return true
	case <-ctx.Done():
		return false
	}
}

func tryTake(semaphore chan<- struct{}) bool {
	select {
	case semaphore <- struct{}{}:
		return true
	default:
		return false
	}
}
