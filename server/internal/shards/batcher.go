package shards

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/raftfsm"
)

const (
	maxInFlight = 2 // batches; one slow read does not hold up the rest
	batchBytes  = 256 << 10
	batchCalls  = 256

	// If the leader is far, a batch leaves anyway after overlapAfter for each that is in flight.
	overlapAfter   = 500 * time.Microsecond
	maxOverlapping = 8
)

// batcher combines concurrent requests. A request never joins a batch that has been sent,
// so reads stay linearizable.
type batcher[Q, A any] struct {
	send func(context.Context, []Q) ([]A, error)
	// large is set by send while the replies are, so that few are in memory at once.
	large atomic.Bool

	mu       sync.Mutex // guards all below, and the batches' callers
	queue    []*batch[Q, A]
	inFlight int
}

type batch[Q, A any] struct {
	requests []Q
	bytes    int
	callers  int
	ctx      context.Context // ends when all callers have given up
	cancel   context.CancelFunc

	done    chan struct{} // closed once answers and err are set
	answers []A
	err     error
}

func (b *batcher[Q, A]) do(ctx context.Context, request Q, bytes int) (answer A, err error) {
	joined, i := b.join(request, bytes)
	select {
	case <-joined.done:
		if joined.err != nil {
			return answer, joined.err
		}
		return joined.answers[i], nil
	case <-ctx.Done():
		b.leave(joined)
		return answer, raftfsm.ErrUnavailable
	}
}

func (b *batcher[Q, A]) join(request Q, bytes int) (joined *batch[Q, A], position int) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.queue) > 0 {
		joined = b.queue[len(b.queue)-1]
	}
	if joined == nil || joined.bytes+bytes > batchBytes || len(joined.requests) == batchCalls {
		joined = &batch[Q, A]{done: make(chan struct{})}
		joined.ctx, joined.cancel = context.WithCancel(context.Background())
		b.queue = append(b.queue, joined)
		if b.inFlight < maxInFlight {
			b.inFlight++
			go b.drain()
		} else {
			time.AfterFunc(time.Duration(b.inFlight)*overlapAfter, func() { b.overlap(joined) })
		}
	}
	joined.requests = append(joined.requests, request)
	joined.bytes += bytes
	joined.callers++
	return joined, len(joined.requests) - 1
}

// overlap adds a sender if a batch is still queued.
func (b *batcher[Q, A]) overlap(queued *batch[Q, A]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if slices.Contains(b.queue, queued) && b.inFlight < maxOverlapping && !b.large.Load() {
		b.inFlight++
		go b.drain()
	}
}

func (b *batcher[Q, A]) leave(left *batch[Q, A]) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if left.callers--; left.callers == 0 {
		left.cancel()
		b.queue = slices.DeleteFunc(b.queue, func(q *batch[Q, A]) bool { return q == left })
	}
}

// drain sends batches until none is queued.
func (b *batcher[Q, A]) drain() {
	for next := b.next(); next != nil; next = b.next() {
		next.answers, next.err = b.send(next.ctx, next.requests)
		next.cancel()
		close(next.done)
	}
}

func (b *batcher[Q, A]) next() *batch[Q, A] {
	b.mu.Lock()
	defer b.mu.Unlock()
	tooMany := b.inFlight > maxInFlight && b.large.Load()
	if len(b.queue) == 0 || tooMany {
		b.inFlight--
		return nil
	}
	next := b.queue[0]
	b.queue = slices.Delete(b.queue, 0, 1)
	return next
}
