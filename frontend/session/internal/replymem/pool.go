// Package replymem bounds the memory that a node holds in large replies which its clients
// have not read yet.
//
// A reply that does not fit waits, smallest first. Meanwhile the clients that are slow to
// read theirs are disconnected, so they cannot keep the memory from the others.
package replymem

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// A client is slow once it has fallen maxLag behind one that reads minRate bytes per second.
	minRate = 4 << 20
	maxLag  = time.Second

	sweepInterval = maxLag / 4
)

// Pool is the memory of one node. It is safe for concurrent use.
type Pool struct {
	capacity func() int

	mu       sync.Mutex // guards all below, and the accounts
	used     int
	holders  []*Account // oldest first
	waiters  []*waiter  // smallest first
	sweeping bool
}

type waiter struct {
	account *Account
	bytes   int
	granted chan struct{}
}

// New returns a pool. capacity returns its size in bytes, which may change.
func New(capacity func() int) *Pool { return &Pool{capacity: capacity} }

// Account is what one connection holds. It is safe for concurrent use.
type Account struct {
	pool       *Pool
	disconnect func()
	bytes      atomic.Int64 // changed under pool.mu

	lag          time.Duration
	sending      time.Time // since when it waits for the client; zero: it does not
	disconnected bool
}

// Open returns an empty account. disconnect must not block.
func (p *Pool) Open(disconnect func()) *Account { return &Account{pool: p, disconnect: disconnect} }

// Held returns the bytes in the account.
func (a *Account) Held() int { return int(a.bytes.Load()) }

// Try takes n bytes if that needs no waiting. An account that holds some never waits, which
// rules out deadlock.
func (a *Account) Try(n int) bool {
	a.pool.mu.Lock()
	defer a.pool.mu.Unlock()
	return a.try(n)
}

func (a *Account) try(n int) bool {
	p := a.pool
	if a.Held() == 0 && (!p.fits(n) || len(p.waiters) > 0 && p.waiters[0].bytes <= n) {
		return false
	}
	a.add(n)
	return true
}

// Wait takes n bytes, and reports false if ctx ends first. More than the capacity is
// granted when the pool is empty.
func (a *Account) Wait(ctx context.Context, n int) bool {
	p, w := a.pool, &waiter{a, n, make(chan struct{})}
	p.mu.Lock()
	if a.try(n) {
		p.mu.Unlock()
		return true
	}
	at, _ := slices.BinarySearchFunc(p.waiters, n+1, func(w *waiter, n int) int { return w.bytes - n })
	p.waiters = slices.Insert(p.waiters, at, w)
	p.watch()
	p.mu.Unlock()
	select {
	case <-w.granted:
		return true
	case <-ctx.Done():
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if at = slices.Index(p.waiters, w); at >= 0 {
		p.waiters = slices.Delete(p.waiters, at, at+1)
	}
	return at < 0
}

// Force takes n bytes whether or not they fit, for a reply that cannot be built again.
func (a *Account) Force(n int) {
	a.pool.mu.Lock()
	defer a.pool.mu.Unlock()
	a.add(n)
}

// Release returns n bytes.
func (a *Account) Release(n int) {
	if n == 0 {
		return
	}
	p := a.pool
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.used -= n; a.bytes.Add(int64(-n)) == 0 {
		p.holders = slices.DeleteFunc(p.holders, func(h *Account) bool { return h == a })
	}
	p.grant()
}

// grant serves the waiters that fit; mu is held.
func (p *Pool) grant() {
	for len(p.waiters) > 0 && p.fits(p.waiters[0].bytes) {
		w := p.waiters[0]
		p.waiters = slices.Delete(p.waiters, 0, 1)
		w.account.add(w.bytes)
		close(w.granted)
	}
}

// Send calls flush, which sends n bytes to the client, and notes how slow that is.
func (a *Account) Send(n int, flush func() error) error {
	if a.Held() == 0 {
		return flush()
	}
	a.pool.mu.Lock()
	a.sending = time.Now()
	a.pool.mu.Unlock()
	err := flush()
	a.pool.mu.Lock()
	defer a.pool.mu.Unlock()
	a.lag = max(0, a.lag+time.Since(a.sending)-time.Duration(n)*time.Second/minRate)
	a.sending = time.Time{}
	return err
}

func (a *Account) add(n int) {
	p := a.pool
	if p.used += n; n > 0 && a.bytes.Add(int64(n)) == int64(n) {
		p.holders = append(p.holders, a)
	}
	p.watch()
}

func (p *Pool) fits(n int) bool { return p.used == 0 || p.used+n <= p.capacity() }

// shortfall is how many bytes the holders should give up.
func (p *Pool) shortfall() int {
	switch {
	case len(p.waiters) > 0:
		return p.used + p.waiters[0].bytes - p.capacity()
	case len(p.holders) > 1:
		return p.used - p.capacity()
	}
	return 0
}

// watch schedules a sweep while memory is short.
func (p *Pool) watch() {
	if !p.sweeping && p.shortfall() > 0 {
		p.sweeping = true
		time.AfterFunc(sweepInterval, p.sweep)
	}
}

// sweep disconnects as many slow clients as it takes. Their connections then release what they hold.
func (p *Pool) sweep() {
	var slow []*Account
	p.mu.Lock()
	p.grant() // the capacity may have grown
	short := p.shortfall()
	for _, a := range p.holders {
		if short > 0 && !a.disconnected && !a.sending.IsZero() && a.lag+time.Since(a.sending) >= maxLag {
			a.disconnected, slow = true, append(slow, a)
		}
		if a.disconnected {
			short -= a.Held()
		}
	}
	p.sweeping = false
	p.watch()
	p.mu.Unlock()
	for _, a := range slow {
		a.disconnect()
	}
}
