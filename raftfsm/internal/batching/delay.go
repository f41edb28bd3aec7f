// Package batching decides how long a batch of writes or reads waits for more requests.
//
// A closed-loop client sends its next request as soon as it is answered. Waiting a moment for
// such clients enlarges the next batch, which saves syncs, messages and wake-ups. No other client
// is waited for, since its arrival has nothing to do with the last replies.
package batching

import (
	"context"
	"sync"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/entry"
)

type closedLoopKey struct{}

// WithClosedLoop marks the context of a closed-loop client's request. A wrong mark only costs a
// short delay.
func WithClosedLoop(ctx context.Context) context.Context {
	return context.WithValue(ctx, closedLoopKey{}, true)
}

// ClosedLoopCount returns n if ctx belongs to a closed-loop client, and 0 otherwise.
func ClosedLoopCount(ctx context.Context, n int) int {
	if ctx.Value(closedLoopKey{}) == nil {
		return 0
	}
	return n
}

// MinNetworkTime is the time on the network from which several batches should be in flight. Below
// it, further batches only get smaller, and each costs as much CPU time.
const MinNetworkTime = 750 * time.Microsecond

const (
	baseDelay = 2 * time.Millisecond // counted from the last replies
	// On a busy machine the clients take longer to return. The wait goes on while one arrives in
	// each arrivalGap, up to maxDelay.
	arrivalGap = time.Millisecond
	maxDelay   = 8 * time.Millisecond

	maxMisses = 8 // after that many useless waits in a row, 2^8 batches leave without one
)

// Delay is the batch delay of one sequence of batches. It counts closed-loop requests only.
type Delay struct {
	mu       *sync.Mutex // of the batch's owner; guards all below, and is held for all methods but Wait
	arrived  int         // in the next batch
	inFlight int         // in the last batch
	expected int         // in the next batch, once those have returned
	wanted   int         // Wait ends when so many have arrived; 0 if nobody waits
	full     wait.Signal // they have

	answered time.Time // when the last batch was
	backoff
}

// backoff turns a batch delay off for a while when the clients do not come.
type backoff struct {
	misses int // useless waits in a row
	skip   int // batches that still leave without waiting
}

func (b *backoff) waited(useful bool) {
	if useful {
		b.misses = 0
		return
	}
	b.misses = min(b.misses+1, maxMisses)
	b.skip = 1<<b.misses - 1
}

// NewDelay returns a Delay that is guarded by mu.
func NewDelay(mu *sync.Mutex) Delay { return Delay{mu: mu, full: wait.NewSignal()} }

// Arrive adds n closed-loop requests to the next batch.
func (d *Delay) Arrive(n int) {
	if d.arrived += n; d.wanted > 0 && d.arrived >= d.wanted {
		d.wanted = 0
		d.full.Notify()
	}
}

// Send notes that the next batch leaves. Nothing is expected until it is answered.
func (d *Delay) Send() { d.inFlight, d.arrived, d.expected = d.arrived, 0, 0 }

// Answer notes that the batch in flight was answered.
func (d *Delay) Answer() { d.answered, d.expected = time.Now(), d.inFlight+d.arrived }

// Wait returns when the next batch may leave. It takes the mutex itself.
func (d *Delay) Wait(quit <-chan struct{}) {
	d.mu.Lock()
	defer d.mu.Unlock()
	n, timeout := d.goal()
	if d.arrived >= n {
		return
	}
	d.wanted = n
	t := time.NewTimer(timeout)
	defer t.Stop()
	for began := d.arrived; ; t.Reset(arrivalGap) {
		before := d.arrived
		d.mu.Unlock()
		select {
		case <-d.full:
		case <-t.C:
		case <-quit:
		}
		d.mu.Lock()
		if d.wanted == 0 || d.arrived == before || time.Since(d.answered) >= maxDelay {
			d.finish(2*(d.arrived-began) >= n-began)
			return
		}
	}
}

// finish ends a wait, which was useful if most of the missing clients came.
func (d *Delay) finish(useful bool) {
	d.wanted = 0
	select {
	case <-d.full: // the last came with the timeout
	default:
	}
	d.waited(useful)
}

// goal returns how many requests a batch should wait for, and how long.
func (d *Delay) goal() (n int, timeout time.Duration) {
	if d.skip > 0 {
		d.skip--
		return 0, 0
	}
	since := time.Since(d.answered)
	if since >= maxDelay {
		return 0, 0
	}
	return min(d.expected, entry.BatchCommands), max(baseDelay-since, arrivalGap)
}
