package commands

import (
	"runtime"
	"sync/atomic"

	"coordd/commands/core"
	"coordd/internal/wait"
	"coordd/store"
)

// viewLimits bounds the memory of an Engine's views.
type viewLimits struct {
	budget func() int // see LimitViews; may be nil
	// Semaphores for reads that may be slow, with and without a memory limit.
	limited, unlimited chan struct{}
	// large admits one read that has used more than its budget.
	large chan struct{}

	applied   *wait.Broadcast // for awaitExpiry
	stalledAt *atomic.Int64   // the log time at which a stale read last gave up waiting
}

func newViewLimits() viewLimits {
	const turns = 2
	return viewLimits{
		limited: make(chan struct{}, turns), unlimited: make(chan struct{}, max(turns, runtime.GOMAXPROCS(0))), large: make(chan struct{}, 1),
		applied: new(wait.Broadcast), stalledAt: new(atomic.Int64),
	}
}

// turns returns the semaphore for a read that may be slow.
func (l *viewLimits) turns() chan struct{} {
	if l.budget != nil && l.budget() < core.MaxBudget {
		return l.limited
	}
	return l.unlimited
}

// runningView is the budget.Monitor of a view. The view holds the engine's read lock until it turns out
// to be slow, and then continues on a snapshot.
type runningView struct {
	engine *Engine
	tx     *store.Tx
	large  bool
}

func (v *runningView) Slow() {
	if !v.tx.View().Detached() {
		v.tx.View().Detach()
		v.engine.mu.RUnlock()
	}
}

func (v *runningView) Large() {
	if !v.large {
		v.engine.views.large <- struct{}{}
		v.large = true
	}
}

func (v *runningView) end() {
	if v.large {
		<-v.engine.views.large
	}
	if !v.tx.View().Detached() {
		v.engine.mu.RUnlock()
	}
	v.tx.View().Release()
}
