package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
	"coordd/internal/wait"
)

// confirmTimeout lets the confirmation of a short reservation outlast a slow command.
const confirmTimeout = time.Minute

// QueueConfig configures a Queue. The zero value is valid.
type QueueConfig struct {
	// Lease is how long an item stays reserved without a renewal, before another worker can
	// get it. It is renewed while the handler runs. 0 means 30 s.
	Lease time.Duration
	// MaxTries is how many times an item is delivered before it moves to the dead-letter list.
	// 0 means no limit.
	MaxTries int
	// RetryDelay is how long an item waits after its handler fails. 0 means 1 s.
	RetryDelay time.Duration
	// Worker is this worker's name. Empty means a random name.
	Worker string
	// OnError, if set, is called with errors other than those of handlers, such as an
	// unreachable server or a lost reservation (ErrLost). It must not block.
	OnError func(error)
}

// Queue is a work queue of strings with at-least-once delivery. An item is removed only after
// its handler has succeeded. It is delivered again if its worker dies or is disconnected
// before acknowledging it. The queue is stored as an ordinary list.
type Queue struct {
	db   Doer
	list string
	cfg  QueueConfig
}

// NewQueue returns a Queue. It does not contact the server.
func NewQueue(db Doer, list string, cfg QueueConfig) *Queue {
	if cfg.Lease == 0 {
		cfg.Lease = 30 * time.Second
	}
	if cfg.RetryDelay == 0 {
		cfg.RetryDelay = time.Second
	}
	if cfg.Worker == "" {
		cfg.Worker = rand.Text()
	}
	if cfg.OnError == nil {
		cfg.OnError = func(error) {}
	}
	return &Queue{db, list, cfg}
}

// Push adds items to the end of the queue. If it returns nil, a majority of the servers has
// stored them. After ErrUnknownOutcome they were pushed once or not at all.
func (q *Queue) Push(ctx context.Context, items ...string) error {
	args := []any{"LPUSH", q.list}
	for _, item := range items {
		args = append(args, item)
	}
	return doOnce(ctx, q.db, args...).Err()
}

// Item is an item that is reserved for this worker.
type Item struct {
	Value  string
	Tries  int64 // the number of deliveries, including this one
	ticket int64
}

// Work calls handle for each item, up to concurrency at a time. It occupies one connection
// while the queue is empty. An item is removed if handle returns nil, and otherwise delivered
// again after RetryDelay. A handler's context does not end with ctx, but when its reservation is
// lost (ErrLost) and another worker may have the item.
//
// When ctx ends, Work stops reserving items, waits for the running handlers and returns nil. An
// item that arrives after that, or whose handler returns ctx's error, is handed back without
// using up a try (from feature version 3). An error reply such as WRONGTYPE stops Work in the
// same way, and is returned. OOM, DISKFULL and BUSY go to OnError, and Work tries again.
func (q *Queue) Work(ctx context.Context, concurrency int, handle func(ctx context.Context, item Item) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	waiter := make(chan struct{}, 1)
	var workers sync.WaitGroup
	failed := make(chan error, max(1, concurrency))
	for range max(1, concurrency) {
		workers.Go(func() {
			if err := q.work(ctx, waiter, handle); err != nil {
				failed <- err
				stop(err)
			}
		})
	}
	workers.Wait()
	select {
	case err := <-failed:
		return err
	default:
		return nil
	}
}

// work is one worker. When ctx ends it still waits for its request, which may be given an item.
func (q *Queue) work(ctx context.Context, waiter chan struct{}, handle func(ctx context.Context, item Item) error) error {
	backoff := retry.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	for failures, idle := 0, true; ctx.Err() == nil; {
		item, sent, err := q.next(ctx, waiter, idle)
		idle = err != nil
		switch {
		case errors.Is(err, redis.Nil):
			failures = 0
		case isFinal(err) && !isPressure(err):
			return err
		case err != nil:
			q.cfg.OnError(err)
			backoff.Wait(ctx, failures)
			failures++
		default:
			failures = 0
			q.handle(ctx, item, sent, handle)
		}
	}
	return nil
}

// next reserves an item. Idle workers take turns to wait in the server, by holding waiter, so
// that they need one connection between them. A worker that has just had an item does not wait.
func (q *Queue) next(ctx context.Context, waiter chan struct{}, idle bool) (Item, time.Time, error) {
	if !idle {
		return q.awaitItem(ctx, 0)
	}
	waiter <- struct{}{}
	defer func() { <-waiter }()
	if ctx.Err() != nil {
		return Item{}, time.Time{}, redis.Nil
	}
	return q.awaitItem(ctx, waitOf(q.db))
}

// awaitItem is reserve, but gives up with redis.Nil when ctx has ended and the reply is overdue.
// An item that arrives later is handed back.
func (q *Queue) awaitItem(ctx context.Context, wait time.Duration) (Item, time.Time, error) {
	type reservation struct {
		item Item
		sent time.Time
	}
	ctx, cancel := withGrace(ctx, wait+stopGrace)
	defer cancel()
	r, err := await(ctx, func() (r reservation, err error) {
		r.item, r.sent, err = q.reserve(ctx, wait)
		return r, err
	}, func(r reservation) {
		doUrgent(context.WithoutCancel(ctx), q.db, "NACK", q.list, r.item.ticket, "UNTRIED") // or it expires
	})
	if err != nil && ctx.Err() != nil {
		err = redis.Nil
	}
	return r.item, r.sent, err
}

// reserve asks for an item. Its lease is counted from sent, so one that took long is extended.
func (q *Queue) reserve(ctx context.Context, wait time.Duration) (item Item, sent time.Time, err error) {
	defer findLeader(q.db, wait)()
	args := []any{"RESERVE", q.list, q.cfg.Worker, "PX", millis(q.cfg.Lease)}
	if wait > 0 {
		args = append(args, "BLOCK", millis(wait))
	}
	if q.cfg.MaxTries != 0 {
		args = append(args, "MAXTRIES", q.cfg.MaxTries)
	}
	sent = time.Now()
	reply, err := doOnce(ctx, q.db, args...).Slice()
	if err == nil {
		err = scan(reply, &item.ticket, &item.Value, &item.Tries)
	}
	if err != nil || isTimely(sent, q.cfg.Lease) {
		return item, sent, err
	}
	sent, err = q.confirm(ctx, item)
	return item, sent, err
}

// confirm extends a reservation that may have expired, so COMMITTED would not do. It returns
// redis.Nil if it has.
func (q *Queue) confirm(ctx context.Context, item Item) (sent time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(q.cfg.Lease, confirmTimeout))
	defer cancel()
	return timelyGrant(q.cfg.Lease, func() error {
		return repeat(ctx, func() error {
			held, err := wasHeld(doRenewal(ctx, q.db, q.extension(item)...))
			if err == nil && !held {
				return redis.Nil
			}
			return err
		})
	})
}

func (q *Queue) extension(item Item) []any {
	return []any{"EXTEND", q.list, item.ticket, "PX", millis(q.cfg.Lease)}
}

// handle runs the handler and renews the reservation meanwhile. working is the context of Work.
func (q *Queue) handle(working context.Context, item Item, sent time.Time, handle func(ctx context.Context, item Item) error) {
	ctx := context.WithoutCancel(working)
	l := lease{ttl: q.cfg.Lease, every: q.cfg.Lease / 3}
	l.renew = func(ctx context.Context) (bool, error) { return l.fallback.renew(ctx, q.db, q.extension(item)...) }
	l.keep(sent)
	defer l.release()
	// An older server would count the try, so there the item is handled after all.
	if working.Err() != nil && q.handBack(ctx, &l, item) {
		return
	}
	end := []any{"ACK", q.list, item.ticket}
	if err := handle(l.under(ctx), item); err != nil {
		stopped := working.Err() != nil && (errors.Is(err, working.Err()) || errors.Is(err, context.Cause(working)))
		if stopped && q.handBack(ctx, &l, item) {
			return
		}
		end = []any{"NACK", q.list, item.ticket, "DELAY", millis(q.cfg.RetryDelay)}
	}
	if err := q.settle(ctx, &l, end); err != nil {
		q.cfg.OnError(err)
	}
}

// handBack returns an item without using up a try. It reports false if the server refuses that.
func (q *Queue) handBack(ctx context.Context, l *lease, item Item) bool {
	err := q.settle(ctx, l, []any{"NACK", q.list, item.ticket, "UNTRIED"})
	if isRefusal(err) {
		return false
	}
	if err != nil {
		q.cfg.OnError(err)
	}
	return true
}

// settle ends a reservation. Its lease may be lost by this clock and yet not be
// over, so one attempt is made in any case.
func (q *Queue) settle(ctx context.Context, l *lease, end []any) error {
	cmd := releaseCmd{db: q.db, args: end}
	for {
		released, err := cmd.send(ctx)
		switch {
		case err == nil && !released:
			return fmt.Errorf("%w: reservation of an item in %s", ErrLost, q.list)
		case err == nil || isFinal(err) || l.err() != nil:
			return err
		}
		wait.Sleep(l.ctx, q.cfg.Lease/20)
	}
}
