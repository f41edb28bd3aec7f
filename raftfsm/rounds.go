package raftfsm

import "sync"

// rounds serves what many ask for by one round after another: all that comes while one
// is under way shares the next.
type rounds[T any] struct {
	serve func(waiting []T) // one round
	quit  <-chan struct{}   // closed: nobody is waited for any more

	mu      sync.Mutex // guards all below
	waiting []T
	pace    pace
	running bool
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
	r.pace.came(looping)
	if !r.running {
		r.running = true
		go r.run() // ends when nobody waits
	}
}

// busy reports whether a round is under way or being gathered.
func (r *rounds[T]) busy() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.running
}

func (r *rounds[T]) run() {
	for {
		r.pace.wait(r.quit)
		waiting := r.leave()
		if len(waiting) == 0 {
			return
		}
		r.serve(waiting)
		r.mu.Lock()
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
	r.pace.leaves()
	r.running = len(waiting) > 0
	return waiting
}
