// Package longlock has a mutex for locks that are held while waiting for a disk or a peer.
//
// Under testing/synctest, simulated time stands still while a goroutine waits for a sync.Mutex,
// so the holder would never finish. Waiting for a sync.Cond lets time pass.
package longlock

import "sync"

// Mutex is a mutual exclusion lock that is granted in arrival order, so a goroutine that takes it in a
// loop cannot starve the others. The zero value is unlocked.
type Mutex struct {
	mu       sync.Mutex // guards wanted
	wanted   int        // the holder and those who wait
	released sync.Cond
}

// Lock implements sync.Locker.
func (m *Mutex) Lock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.released.L == nil {
		m.released.L = &m.mu
	}
	if m.wanted++; m.wanted > 1 {
		m.released.Wait() // Signal wakes the longest waiter, and nothing else does
	}
}

// TryLock locks m if that needs no wait, and reports whether it did.
func (m *Mutex) TryLock() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.wanted > 0 {
		return false
	}
	m.wanted++
	return true
}

// Unlock implements sync.Locker.
func (m *Mutex) Unlock() {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.wanted--
	m.released.Signal()
}
