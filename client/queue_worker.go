package client

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
)

const (
	// confirmTimeout lets the confirmation of a short reservation outlast a slow command.
	confirmTimeout = time.Minute
	// optionsRetry is how long a worker does without the options that a cluster has refused. It may be upgraded meanwhile.
	optionsRetry = time.Minute
)

// worker is one call of Work. It reserves items, and gives each to a job.
type worker struct {
	*Queue
	handle func(ctx context.Context, item Item) error
	gate   *gate
	// waiter is held by the idle loop that waits in the server, so that all need one connection between them.
	waiter  chan struct{}
	refused atomic.Pointer[time.Time] // when the cluster last refused the options of feature version 7
}

// reservation is a reply to RESERVE.
type reservation struct {
	Item
	alone bool // it may have killed earlier workers
	// sole is set if no other handler could run when it was reserved, and this is its last try. A crash would dead-letter it.
	sole bool
	sent time.Time // from which its lease is counted
}

// loop handles one item at a time. When ctx ends it still waits for its request, which may be given an item.
func (w *worker) loop(ctx context.Context) error {
	backoff := retry.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	for failures, idle := 0, true; ctx.Err() == nil; {
		r, err := w.next(ctx, idle)
		idle = err != nil
		switch {
		case errors.Is(err, redis.Nil):
			failures = 0
		case isFinal(err) && !isPressure(err):
			return err
		case err != nil:
			w.cfg.OnError(err)
			backoff.Wait(ctx, failures)
			failures++
		default:
			failures = 0
			w.start(r).run(ctx)
		}
	}
	return nil
}

// next reserves an item. A loop that has just had one does not wait.
func (w *worker) next(ctx context.Context, idle bool) (reservation, error) {
	var wait time.Duration
	if idle {
		w.waiter <- struct{}{}
		defer func() { <-w.waiter }()
		wait = waitOf(w.db)
	}
	w.gate.awaitOpen(ctx)
	if ctx.Err() != nil {
		return reservation{}, redis.Nil
	}
	return w.awaitItem(ctx, wait)
}

// awaitItem is reserve, but gives up with redis.Nil when ctx has ended and the reply is overdue.
// An item that arrives later is handed back.
func (w *worker) awaitItem(ctx context.Context, wait time.Duration) (reservation, error) {
	ctx, cancel := withGrace(ctx, wait+stopGrace)
	defer cancel()
	r, err := await(ctx, func() (reservation, error) { return w.reserve(ctx, wait) }, func(r reservation) {
		doUrgent(context.WithoutCancel(ctx), w.db, "NACK", w.list, r.Ticket, "UNTRIED") // or it expires
	})
	if err != nil && ctx.Err() != nil {
		err = redis.Nil
	}
	return r, err
}

// reserve asks for an item. A reservation whose reply took long is extended.
func (w *worker) reserve(ctx context.Context, wait time.Duration) (r reservation, err error) {
	defer findLeader(w.db, wait)()
	args := []any{"RESERVE", w.list, w.cfg.Worker, "PX", millis(w.cfg.Lease)}
	if wait > 0 {
		args = append(args, "BLOCK", millis(wait))
	}
	if w.cfg.MaxTries != 0 {
		args = append(args, "MAXTRIES", w.cfg.MaxTries)
	}
	shared := w.gate.isShared()
	options := w.newerOptions(shared)
	r.sent = time.Now()
	reply, err := doOnce(ctx, w.db, slices.Concat(args, options)...).Slice()
	if len(options) > 0 && redis.HasErrorPrefix(err, "syntax error") {
		w.refused.Store(new(time.Now()))
		reply, err = doOnce(ctx, w.db, args...).Slice()
	}
	if len(reply) == 4 {
		r.alone = reply[3] == int64(1)
		reply = reply[:3]
	}
	if err == nil {
		err = scan(reply, &r.Ticket, &r.Value, &r.Tries)
	}
	r.sole = !shared && w.cfg.MaxTries != 0 && r.Tries >= int64(w.cfg.MaxTries)
	if err == nil && !isTimely(r.sent, w.cfg.Lease) {
		r.sent, err = w.confirm(ctx, r.Ticket, "PX")
	}
	return r, err
}

// newerOptions returns the options of RESERVE that need feature version 7.
func (w *worker) newerOptions(shared bool) (options []any) {
	if refused := w.refused.Load(); refused != nil && time.Since(*refused) < optionsRetry {
		return nil
	}
	if shared {
		options = append(options, "CONCURRENT")
	}
	if !w.cfg.RetryFirst {
		options = append(options, "BACK")
	}
	return options
}

// confirm extends a reservation that may have expired, so COMMITTED would not do. It returns
// redis.Nil if it has. option is PX or ALONE.
func (w *worker) confirm(ctx context.Context, ticket int64, option string) (sent time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(w.cfg.Lease, confirmTimeout))
	defer cancel()
	return timelyGrant(w.cfg.Lease, func() error {
		return repeat(ctx, func() error {
			held, err := wasHeld(doRenewal(ctx, w.db, "EXTEND", w.list, ticket, option, millis(w.cfg.Lease)))
			if err == nil && !held {
				return redis.Nil
			}
			return err
		})
	})
}
