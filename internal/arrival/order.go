// Package arrival orders subscription changes and publishes from different client
// connections by the time their bytes reached the host.
//
// Redis gets this order from its single event loop. Here every connection has a
// goroutine, and the Go scheduler often runs the later of two first. So a pipeline
// that publishes or changes subscriptions takes three steps before it runs:
//
//  1. It registers a ticket with the kernel's receive timestamp.
//  2. It waits until all other sockets with input have been read, so that every
//     earlier pipeline has registered its ticket. Concurrent callers share one sweep.
//  3. It waits for earlier tickets of the opposite kind. A ticket is released when
//     its commands are queued for the log, not when they commit.
//
// Other pipelines never wait. Step 2 and kernel timestamps need TCP on Linux; other
// connections are ordered by the time they were read.
package arrival

import (
	"sync"
	"time"
)

// Kind is a set of roles that a pipeline has.
type Kind uint8

// A pipeline with one role waits for earlier pipelines with the other.
const (
	Changes  Kind = 1 << iota // changes subscriptions
	Observes                  // publishes, or counts subscribers
)

// Order orders the connections of one node. It is safe for concurrent use.
type Order struct {
	maxWait time.Duration
	sweeper sweeper

	mu                 sync.Mutex // guards the sets; taken after Conn.mu
	changes, observers map[*ticket]struct{}
}

// ticket is a pipeline that later ones of the opposite kind wait for.
type ticket struct {
	kind     Kind
	arrived  int64 // Unix nanoseconds
	expires  time.Time
	released chan struct{} // made by the first waiter; guarded by Order.mu
}

// New returns an Order in which a stalled pipeline delays others by at most maxWait.
func New(maxWait time.Duration) *Order {
	return &Order{maxWait: maxWait, changes: map[*ticket]struct{}{}, observers: map[*ticket]struct{}{}}
}

// replace atomically releases old, which may be nil, and registers a new ticket unless
// kind is 0.
func (o *Order) replace(old *ticket, kind Kind, arrived int64) *ticket {
	if old == nil && kind == 0 {
		return nil
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if old != nil {
		delete(o.changes, old)
		delete(o.observers, old)
		if old.released != nil {
			close(old.released)
		}
	}
	if kind == 0 {
		return nil
	}
	t := &ticket{kind: kind, arrived: arrived, expires: time.Now().Add(o.maxWait)}
	if kind&Changes != 0 {
		o.changes[t] = struct{}{}
	}
	if kind&Observes != 0 {
		o.observers[t] = struct{}{}
	}
	return t
}

// await returns when t may run. It waits only for strictly earlier tickets, so waits
// cannot form a cycle.
func (o *Order) await(t *ticket) {
	o.sweeper.sweep(t.arrived, o.maxWait)
	for first := o.predecessor(t); first != nil && time.Now().Before(t.expires); first = o.predecessor(t) {
		select {
		case <-first.released:
		case <-time.After(min(time.Until(first.expires), time.Until(t.expires))):
		}
	}
}

// predecessor returns a ticket that t must wait for, or nil.
func (o *Order) predecessor(t *ticket) (first *ticket) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if t.kind&Observes != 0 {
		first = anyBefore(o.changes, t.arrived)
	}
	if first == nil && t.kind&Changes != 0 {
		first = anyBefore(o.observers, t.arrived)
	}
	if first != nil && first.released == nil {
		first.released = make(chan struct{})
	}
	return first
}

func anyBefore(tickets map[*ticket]struct{}, arrived int64) *ticket {
	for t := range tickets {
		if t.arrived < arrived && time.Now().Before(t.expires) {
			return t
		}
	}
	return nil
}
