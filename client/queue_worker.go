package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/go-redis/v9"

	"coordd/internal/retry"
)

const (
	// confirmTimeout lets the confirmation of a short reservation outlast a slow command.
	confirmTimeout = time.Minute
	// One RESERVE asks for items of about so many bytes, and for no more items than the server allows.
	maxReplyBytes   = 1 << 20
	maxReserveCount = 10_000
)

// markCrashed is the fourth element of an item in the reply to RESERVE that only reports a crash.
const markCrashed int64 = 2

// worker is one call of Work. It waits for items while it has idle slots. A slot that has got one goes on
// taking the next with each ACK, until there is none.
type worker struct {
	*Queue
	handle   func(ctx context.Context, item Item) error
	exchange exchange
	idle     chan struct{} // has an element for each idle slot
	most     atomic.Int64  // items in one RESERVE

	timeLimitError error
	overdue        atomic.Int64    // handlers that run beyond their time limit
	stopDeadline   <-chan struct{} // closed a StopTimeout after the stop; nil without one
	stopLogged     sync.Once
}

// reservation is an item in the reply to RESERVE.
type reservation struct {
	Item
	crashed bool      // nothing is reserved: this reports a job that was dead-lettered after a crash
	sent    time.Time // from which its lease is counted
}

func newWorker(q *Queue, handle func(context.Context, Item) error, concurrency int) *worker {
	w := &worker{Queue: q, handle: handle, idle: make(chan struct{}, concurrency)}
	w.exchange.worker = w
	w.timeLimitError = fmt.Errorf("%w of %v", ErrTimeLimit, q.cfg.Timeout)
	w.most.Store(1)
	w.release(concurrency)
	return w
}

// run returns when ctx has ended or a request has failed for good, and the jobs have ended.
func (w *worker) run(ctx context.Context) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	if w.cfg.StopTimeout > 0 {
		deadline, cancel := withGrace(ctx, w.cfg.StopTimeout)
		defer cancel()
		w.stopDeadline = deadline.Done()
	}
	var slots sync.WaitGroup
	defer slots.Wait()
	backoff := retry.Backoff{Min: 50 * time.Millisecond, Max: 2 * time.Second}
	for failures := 0; ctx.Err() == nil; {
		items, err := w.awaitItems(ctx)
		for _, r := range items {
			slots.Go(func() { w.serve(ctx, r) })
		}
		switch {
		case err == nil, errors.Is(err, redis.Nil):
			failures = 0
		case isFinal(err) && !isPressure(err):
			stop(err)
			return err
		default:
			w.cfg.OnError(err)
			backoff.Wait(ctx, failures)
			failures++
		}
	}
	return nil
}

// serve occupies a slot with one job after another.
func (w *worker) serve(ctx context.Context, r *reservation) {
	defer w.release(1)
	for r != nil {
		if r.crashed {
			w.reportCrash(r.Item)
			return
		}
		held := w.confirmIfLate(ctx, r)
		if !held {
			return
		}
		r = w.start(*r).run(ctx)
	}
}

func (w *worker) release(slots int) {
	for range slots {
		w.idle <- struct{}{}
	}
}

// awaitItems waits in the server for the idle slots, and occupies one for each item. When ctx ends it
// still waits for its request, and gives up with redis.Nil if that is overdue. Later items are handed back.
func (w *worker) awaitItems(ctx context.Context) (items []*reservation, err error) {
	select {
	case <-w.idle:
	case <-ctx.Done():
		return nil, redis.Nil
	}
	if ctx.Err() != nil {
		return nil, redis.Nil
	}
	// Asking for no more items than are running leaves a share of a burst to other workers.
	idle := 1 + len(w.idle)
	count := min(idle, max(cap(w.idle)-idle, 1), int(w.most.Load()))
	for range count - 1 {
		<-w.idle // nobody else takes any
	}
	defer func() { w.release(count - len(items)) }()
	wait := waitOf(w.db)
	ctx, cancel := withGrace(ctx, wait+stopGrace)
	defer cancel()
	items, err = await(ctx, func() ([]*reservation, error) { return w.reserve(ctx, count, wait) }, w.handBackLate)
	if err != nil && ctx.Err() != nil {
		err = redis.Nil
	}
	return items, err
}

// handBackLate returns items that nobody waits for any more. If that fails, they expire.
func (w *worker) handBackLate(items []*reservation) {
	for _, r := range items {
		if r.crashed {
			w.reportCrash(r.Item)
		} else {
			doUrgent(context.Background(), w.db, "NACK", w.list, r.Ticket, "UNTRIED")
		}
	}
}

// reserve waits in the server for up to count items. It asks again for less if that is refused.
func (w *worker) reserve(ctx context.Context, count int, wait time.Duration) ([]*reservation, error) {
	defer findLeader(w.db, wait)()
	request := w.newRequest(count, wait)
	items, err := w.read(request, doOnce(ctx, w.db, request.args...))
	switch {
	case w.dropMaxTries(request, err):
		return w.reserve(ctx, count, wait)
	case count > 1 && isRefusal(err):
		return w.reserve(ctx, 1, wait)
	case isRefusal(err) && strings.HasPrefix(err.Error(), "ERR syntax error"): // the cluster does not allow CRASHES yet
		return nil, ErrServerTooOld
	}
	return items, err
}

// reserveRequest is a RESERVE that is about to be sent.
type reserveRequest struct {
	args        []any
	count       int
	hasMaxTries bool
	sent        time.Time
}

func (w *worker) newRequest(count int, wait time.Duration) reserveRequest {
	args := []any{"RESERVE", w.list, w.cfg.Worker, "PX", millis(w.cfg.Lease)}
	if wait > 0 {
		args = append(args, "BLOCK", millis(wait))
	}
	if count > 1 {
		args = append(args, "COUNT", count)
	}
	hasMaxTries := !w.maxTries().isRefused()
	if hasMaxTries {
		args = append(args, "MAXTRIES", w.cfg.MaxTries)
	}
	args = slices.Concat(args, w.cfg.position(), []any{"CONCURRENT", "CRASHES", "WITHID"})
	return reserveRequest{args: args, count: count, hasMaxTries: hasMaxTries, sent: time.Now()}
}

// maxTries is the option of RESERVE that needs a dead-letter list, which the ACL or the queue's name can rule out.
func (w *worker) maxTries() feature { return feature{w, "MAXTRIES"} }

// dropMaxTries reports whether an error has refused a request's default MAXTRIES, which later ones then leave out.
func (w *worker) dropMaxTries(request reserveRequest, err error) bool {
	lacksDeadLetters := isDenied(err) || isRefusal(err) && strings.HasPrefix(err.Error(), "ERR a queue with MAXTRIES")
	if !lacksDeadLetters || !request.hasMaxTries || !w.hasDefaultTries {
		return false
	}
	w.maxTries().noteRefusal()
	w.logf("it cannot have dead letters, so its jobs are retried without a limit: %v", err)
	return true
}

// read returns the items in a reply. Their size limits the next request.
func (w *worker) read(request reserveRequest, cmd *redis.Cmd) (items []*reservation, err error) {
	reply, err := cmd.Slice()
	if err != nil {
		if isRefusal(err) {
			w.most.Store(1)
		}
		return nil, err
	}
	if request.count == 1 {
		reply = []any{reply}
	}
	largest := 1
	for _, element := range reply {
		fields, _ := element.([]any)
		r := &reservation{sent: request.sent}
		if err := r.scan(fields); err != nil {
			return nil, err
		}
		largest = max(largest, len(r.Value))
		items = append(items, r)
	}
	w.most.Store(int64(min(max(maxReplyBytes/largest, 1), maxReserveCount)))
	return items, nil
}

// scan reads one item of the reply to RESERVE.
func (r *reservation) scan(fields []any) error {
	var mark, enqueued int64
	err := scan(fields, &r.Ticket, &r.Value, &r.Tries, &mark, &r.ID, &enqueued)
	r.crashed, r.Enqueued = mark == markCrashed, time.UnixMilli(enqueued)
	return err
}

func (w *worker) isLastTry(item Item) bool { return item.Tries >= int64(w.cfg.MaxTries) }

// confirmIfLate extends a reservation whose reply took long, and reports whether it still holds.
func (w *worker) confirmIfLate(working context.Context, r *reservation) bool {
	if isTimely(r.sent, w.cfg.Lease) {
		return true
	}
	ctx, cancel := withGrace(working, stopGrace)
	defer cancel()
	sent, err := await(ctx, func() (time.Time, error) { return w.confirm(ctx, r.Ticket) }, nil)
	if err != nil && !errors.Is(err, redis.Nil) && ctx.Err() == nil {
		w.cfg.OnError(err)
	}
	r.sent = sent
	return err == nil
}

// confirm extends a reservation that may have expired, so COMMITTED would not do. It returns
// redis.Nil if it has.
func (w *worker) confirm(ctx context.Context, ticket int64) (sent time.Time, err error) {
	ctx, cancel := context.WithTimeout(ctx, max(w.cfg.Lease, confirmTimeout))
	defer cancel()
	return timelyGrant(w.cfg.Lease, func() error {
		return repeat(ctx, func() error {
			held, err := wasHeld(doRenewal(ctx, w.db, "EXTEND", w.list, ticket, "PX", millis(w.cfg.Lease)))
			if err == nil && !held {
				return redis.Nil
			}
			return err
		})
	})
}
