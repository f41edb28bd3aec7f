// Package longlock has a mutex for locks that are held while waiting for a disk or a peer.
//
// Under testing/synctest, simulated time stands still while a goroutine waits for a sync.Mutex,
// so the holder would never finish. Waiting for a sync.Cond lets time pass.
package longlock

import "sync"

// Mutex is a mutual exclusion lock. The zero value is unlocked.
type Mutex struct {
	mu       sync.Mutex // guards held
	held     bool
	released sync.Cond
}

// Lock implements sync.Locker.
func (m *Mutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.released.L == nil {
		m.released.L = &m.mu
	}
	for m.held {
		m.released.Wait()
	}
	m.held = true
}

// Unlock implements sync.Locker.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.held = false
	m.released.Signal()
}
