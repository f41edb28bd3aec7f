package client

import (
	"cmp"
	"context"
	"sync"
	"sync/atomic"
	"time"
)

// unlimitedWait is how long a handler without a time limit can hold up others: a suspect that waits for it, or all
// jobs if it is the suspect. One that hangs must not stop them for ever.
const unlimitedWait = time.Minute

// gates is global because the callers' clients have no place for it.
var gates registry[Doer, *gate]

// gate lets a suspect run without the other queue handlers of its client. If the process then dies, that
// job is the cause.
type gate struct {
	slots atomic.Int64  // the sum over all calls of Work; above 1 if handlers can overlap
	left  chan struct{} // gets a signal when a job leaves a closed gate

	mu      sync.Mutex        // guards all below
	inside  map[any]time.Time // until when a suspect waits for each job or report
	suspect *job              // it has closed the gate; nil while that is open
	opened  chan struct{}     // closed when the suspect opens it
}

func newGate() *gate { return &gate{left: make(chan struct{}, 1), inside: map[any]time.Time{}} }

// joinGate returns the gate of db, for some handlers that can run until release.
func joinGate(db Doer, slots int) (g *gate, release func()) {
	g, forget := newGate(), func() {}
	if isComparable(db) {
		g, forget = gates.use(db, newGate)
	}
	g.slots.Add(int64(slots))
	return g, func() {
		g.slots.Add(-int64(slots))
		forget()
	}
}

// isShared reports whether handlers can run at the same time.
func (g *gate) isShared() bool { return g.slots.Load() > 1 }

// isOpen reports whether no suspect waits or runs.
func (g *gate) isOpen() bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.suspect == nil
}

// awaitOpen returns when the gate is open, or when ctx ends.
func (g *gate) awaitOpen(ctx context.Context) {
	for ctx.Err() == nil {
		g.mu.Lock()
		suspect, opened := g.suspect, g.opened
		g.mu.Unlock()
		if suspect == nil {
			return
		}
		select {
		case <-opened:
		case <-ctx.Done():
		}
	}
}

// enter counts a job until it leaves, and reports whether the gate was open. A suspect then closes it.
func (g *gate) enter(j *job) (wasOpen bool) {
	until := time.Now().Add(cmp.Or(j.cfg.Timeout, unlimitedWait))
	g.mu.Lock()
	defer g.mu.Unlock()
	g.inside[j] = until
	if g.suspect != nil {
		return false
	}
	if j.suspect {
		g.suspect = j
		g.opened = make(chan struct{})
	}
	return true
}

// shelter runs a report that returns within hookWait. A suspect, which might kill it, waits for it.
func (g *gate) shelter(report func()) {
	g.mu.Lock()
	g.inside[&report] = time.Now().Add(2 * hookWait)
	g.mu.Unlock()
	defer g.leave(&report)
	report()
}

// leave is called when a job's handler has returned, however late, or will not start.
func (g *gate) leave(j any) {
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.inside, j)
	if g.suspect == nil {
		return
	}
	select {
	case g.left <- struct{}{}:
	default:
	}
}

// open lets other jobs start, if it is this suspect that keeps them from it.
func (g *gate) open(suspect *job) {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.suspect == suspect {
		g.suspect = nil
		close(g.opened)
	}
}

// awaitOthers waits until each other job has left or has had its time, or until ctx ends. It reports whether all have left.
func (g *gate) awaitOthers(ctx context.Context, suspect *job) (alone bool) {
	for {
		until := g.othersUntil(suspect)
		if !time.Now().Before(until) {
			return until.IsZero()
		}
		select {
		case <-g.left:
		case <-time.After(time.Until(until)):
		case <-ctx.Done():
			return false
		}
	}
}

// othersUntil returns the end of a suspect's wait, or the zero time if no other job is inside.
func (g *gate) othersUntil(suspect *job) (last time.Time) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for j, until := range g.inside {
		if j != suspect && until.After(last) {
			last = until
		}
	}
	return last
}
