package batching

import (
	"sync"
	"time"
)

// Rounds serves requests in rounds, one at a time. All that arrive during a round share the next.
type Rounds[T any] struct {
	serve func(waiting []T)
	quit  <-chan struct{} // ends the batch delay

	mu      sync.Mutex // guards all below
	waiting []T
	delay   Delay
	running bool
	took    time.Duration // by the last round
	hurried bool          // Add has ended the wait for the next round
}

// NewRounds returns Rounds that call serve for each.
func NewRounds[T any](quit <-chan struct{}, serve func([]T)) *Rounds[T] {
	r := &Rounds[T]{serve: serve, quit: quit}
	r.delay = NewDelay(&r.mu)
	return r
}

// Add puts a request into the next round, on behalf of so many closed-loop clients.
func (r *Rounds[T]) Add(t T, closedLoop int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = append(r.waiting, t)
	// A round costs little, so it waits for closed-loop clients no longer than it takes. If they
	// are slower than that, it is better to confirm some while the rest are on their way.
	if closedLoop > 0 && r.delay.wanted > 0 && time.Since(r.delay.answered) > r.took {
		r.delay.wanted, r.hurried = 1, true
	}
	r.delay.Arrive(closedLoop)
	if !r.running {
		r.running = true
		go r.run() // ends when nothing waits
	}
}

func (r *Rounds[T]) run() {
	for {
		r.delay.Wait(r.quit)
		waiting := r.take()
		if len(waiting) == 0 {
			return
		}
		began := time.Now()
		r.serve(waiting)
		r.mu.Lock()
		r.took = time.Since(began)
		r.delay.Answer()
		r.mu.Unlock()
	}
}

func (r *Rounds[T]) take() []T {
	r.mu.Lock()
	defer r.mu.Unlock()
	waiting := r.waiting
	r.waiting = nil
	if r.hurried { // a shortened wait is not a miss
		r.hurried, r.delay.misses, r.delay.skip = false, 0, 0
	}
	r.delay.Send()
	r.running = len(waiting) > 0
	return waiting
}
