package raftfsm

import (
	"sync"
	"time"
)

// rounds serves what many ask for by one round after another: all that comes while one
// is under way shares the next.
type rounds[T any] struct {
	serve func(waiting []T) // one round
	quit  <-chan struct{}   // closed: nobody is waited for any more

	mu      sync.Mutex // guards all below
	waiting []T
	pace    pace
	running bool
	took    time.Duration // by the last round
	hurried bool          // add has ended the wait for the next round
}

func newRounds[T any](quit <-chan struct{}, serve func([]T)) *rounds[T] {
	r := &rounds[T]{serve: serve, quit: quit}
	r.pace = newPace(&r.mu, entryCount)
	return r
}

// add puts t into the next round. looping is how many clients in a loop ask by it (pace.go).
func (r *rounds[T]) add(t T, looping int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.waiting = append(r.waiting, t)
	// A round costs little, so it waits for closed-loop clients no longer than it takes. If they
	// are slower than that, it is better to confirm some while the rest are on their way.
	if looping > 0 && r.pace.wanted > 0 && time.Since(r.pace.answered) > r.took {
		r.pace.wanted, r.hurried = 1, true
	}
	r.pace.came(looping)
	if !r.running {
		r.running = true
		go r.run() // ends when nobody waits
	}
}

func (r *rounds[T]) run() {
	for {
		r.pace.wait(r.quit)
		waiting := r.leave()
		if len(waiting) == 0 {
			return
		}
		began := time.Now()
		r.serve(waiting)
		r.mu.Lock()
		r.took = time.Since(began)
		r.pace.ends()
		r.mu.Unlock()
	}
}

// leave begins the next round, if there is to be one.
func (r *rounds[T]) leave() []T {
	r.mu.Lock()
	defer r.mu.Unlock()
	waiting := r.waiting
	r.waiting = nil
	if r.hurried { // a shortened wait is not a miss
		r.hurried, r.pace.misses, r.pace.skip = false, 0, 0
	}
	r.pace.leaves()
	r.running = len(waiting) > 0
	return waiting
}
