package wait

import (
	"sync"
	"sync/atomic"
)

// Barrier is a mutex for whose release others can wait without taking it. Unlike sync.RWMutex, that
// lets simulated time pass, so the holder may sleep. The zero value is unlocked.
type Barrier struct {
	mu       sync.Mutex
	held     atomic.Bool
	released Broadcast
}

// Lock implements sync.Locker.
func (b *Barrier) Lock() {
	b.mu.Lock()
	b.held.Store(true)
}

// Unlock implements sync.Locker.
func (b *Barrier) Unlock() {
	b.held.Store(false)
	b.released.Notify()
	b.mu.Unlock()
}

// Wait returns when the present holder, if any, has unlocked.
func (b *Barrier) Wait() {
	if !b.held.Load() {
		return
	}
	if released := b.released.Next(); b.held.Load() {
		<-released
	}
}
