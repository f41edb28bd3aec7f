package client

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
)

// gates is global because the callers' clients have no place for it.
var gates registry[Doer, *gate]

// gate lets one handler run without the other queue handlers of its client. If the process then dies, that
// item is the cause.
type gate struct {
	slots   atomic.Int64  // the sum over all calls of Work; above 1 if handlers can overlap
	entry   chan struct{} // a semaphore of one, kept by a handler that runs alone
	running atomic.Int64  // the other handlers
	alone   atomic.Int64  // 1 while a handler has entry to run alone
	drained chan struct{} // gets a signal when running has become 0
}

func newGate() *gate { return &gate{entry: make(chan struct{}, 1), drained: make(chan struct{}, 1)} }

// joinGate returns the gate of db for one call of Work.
func joinGate(db Doer, slots int) (g *gate, leave func()) {
	g, release := newGate(), func() {}
	if reflect.ValueOf(db).Comparable() {
		g, release = gates.use(db, newGate)
	}
	g.slots.Add(int64(slots))
	return g, func() {
		g.slots.Add(-int64(slots))
		release()
	}
}

// isShared reports whether handlers can run at the same time.
func (g *gate) isShared() bool { return g.slots.Load() > 1 }

// isOpen reports whether no handler runs alone or waits to.
func (g *gate) isOpen() bool { return g.alone.Load() == 0 }

// awaitOpen returns when no handler runs alone or waits to, or when ctx ends.
func (g *gate) awaitOpen(ctx context.Context) {
	if leave, ok := g.enter(ctx, false); ok {
		leave()
	}
}

// enter waits for a handler's turn, or until ctx ends. Only the first call of leave counts.
func (g *gate) enter(ctx context.Context, alone bool) (leave func(), ok bool) {
	select {
	case g.entry <- struct{}{}:
	case <-ctx.Done():
		return nil, false
	}
	if !alone {
		g.running.Add(1)
		<-g.entry
		return sync.OnceFunc(g.leaveOthers), true
	}
	g.alone.Add(1)
	leave = sync.OnceFunc(func() {
		g.alone.Add(-1)
		<-g.entry
	})
	for g.running.Load() > 0 {
		select {
		case <-g.drained:
		case <-ctx.Done():
			leave()
			return nil, false
		}
	}
	return leave, true
}

func (g *gate) leaveOthers() {
	if g.running.Add(-1) > 0 {
		return
	}
	select {
	case g.drained <- struct{}{}:
	default:
	}
}
