package batching

import (
	"sync"
	"time"
)

// The least time between the starts of two rounds, for each that is in flight.
const (
	// nearSpacing outlasts a round between near nodes, so only one that is stuck is overtaken.
	nearSpacing = 2 * time.Millisecond
	// farSpacing applies where the network dominates. At 20 ms up to nine rounds overlap, 2 ms apart.
	farSpacing = 250 * time.Microsecond
	// farAfter is how many rounds in a row must take MinNetworkTime. On a busy machine some do.
	farAfter = 16
)

// Rounds serves requests in rounds. All that wait when a round starts share it, and none joins it later.
// It has no goroutine: a request, the end of a round or a timer starts the next.
type Rounds[T any] struct {
	start func(waiting []T, finished func())

	mu         sync.Mutex // guards all below
	waiting    []T
	inFlight   int
	started    time.Time // the last round
	slowRounds int       // in a row, up to farAfter
	armed      bool      // a timer will call wake
	delay      roundDelay
}

// idleWait without a request, at the end of a batch delay, means that the missing clients are not coming.
const idleWait = 100 * time.Microsecond

// roundDelay is the batch delay of Rounds. It counts closed-loop clients.
type roundDelay struct {
	arrived, expected  int
	until, lastArrival time.Time
	used               bool // a request has waited for it
	backoff
}

// NewRounds returns Rounds that call start for each, which must not block. When the round ends, finished
// must be called once, before its clients can return.
func NewRounds[T any](start func(waiting []T, finished func())) *Rounds[T] {
	return &Rounds[T]{start: start}
}

// Add puts a request into the next round, on behalf of so many closed-loop clients.
func (r *Rounds[T]) Add(t T, closedLoop int) {
	r.update(func(now time.Time) {
		r.waiting = append(r.waiting, t)
		r.delay.lastArrival = now
		r.delay.arrived += closedLoop
	})
}

func (r *Rounds[T]) wake() { r.update(func(time.Time) { r.armed = false }) }

func (r *Rounds[T]) finished(began time.Time, closedLoop int) {
	r.update(func(now time.Time) {
		took := now.Sub(began)
		r.inFlight--
		r.slowRounds = min(r.slowRounds+1, farAfter)
		if took < MinNetworkTime {
			r.slowRounds = 0
		}
		// A round costs little, so the wait is in proportion. If the clients are slower than
		// that, it is better to confirm some while the rest are on their way.
		r.delay.expect(closedLoop, now.Add(min(2*took, arrivalGap)))
	})
}

// update makes a change under the lock, and starts a round if one is due then.
func (r *Rounds[T]) update(change func(now time.Time)) {
	r.mu.Lock()
	now := time.Now()
	change(now)
	if len(r.waiting) == 0 || r.postpone(now) {
		r.mu.Unlock()
		return
	}
	waiting, closedLoop := r.waiting, r.delay.send()
	r.waiting, r.started = nil, now
	r.inFlight++
	r.mu.Unlock()
	r.start(waiting, func() { r.finished(now, closedLoop) })
}

// postpone sets the timer and returns true, unless a round may start now. r.mu is held.
func (r *Rounds[T]) postpone(now time.Time) bool {
	var due time.Time
	switch {
	case r.slowRounds == farAfter:
		due = r.started.Add(time.Duration(r.inFlight) * farSpacing)
	case r.inFlight > 0:
		due = r.started.Add(time.Duration(r.inFlight) * nearSpacing)
	case r.delay.arrived < r.delay.expected && now.Before(r.delay.until):
		due, r.delay.used = r.delay.until, true
	}
	if !now.Before(due) {
		return false
	}
	if !r.armed { // one that is late costs less than moving it for each round
		r.armed = true
		time.AfterFunc(min(due.Sub(now), arrivalGap), r.wake)
	}
	return true
}

// expect makes the next round wait for the clients of one that has ended.
func (d *roundDelay) expect(clients int, until time.Time) {
	if d.skip > 0 {
		d.skip--
		return
	}
	d.expected, d.until = d.arrived+clients, until
}

// send notes that a round starts, and returns its closed-loop clients.
func (d *roundDelay) send() (clients int) {
	if d.used {
		d.waited(d.arrived >= d.expected || time.Since(d.lastArrival) < idleWait)
	}
	clients = d.arrived
	d.arrived, d.expected, d.used = 0, 0, false
	return clients
}
