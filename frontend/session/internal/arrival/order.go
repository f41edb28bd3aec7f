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
// Other pipelines never wait, and nobody waits for a client that is not reading its replies.
// Step 2 and kernel timestamps need TCP on Linux; other
// connections are ordered by the time they were read.
package arrival

import (
	"slices"
	"sort"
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

	mu                 sync.Mutex // guards the lists; taken after Conn.mu
	changes, observers tickets
}

// ticket is a pipeline that later ones of the opposite kind wait for.
type ticket struct {
	conn     *Conn
	kind     Kind
	arrived  int64 // Unix nanoseconds
	expires  time.Time
	released chan struct{} // made by the first waiter; guarded by Order.mu
}

// New returns an Order in which a stalled pipeline delays others by at most maxWait.
func New(maxWait time.Duration) *Order {
	return &Order{maxWait: maxWait}
}

// tickets is sorted by arrival.
type tickets []*ticket

// before returns the tickets that arrived strictly earlier than a time.
func (ts tickets) before(arrived int64) tickets {
	return ts[:sort.Search(len(ts), func(i int) bool { return ts[i].arrived >= arrived })]
}

func (ts tickets) with(t *ticket) tickets { return slices.Insert(ts, len(ts.before(t.arrived+1)), t) }

func (ts tickets) without(t *ticket) tickets {
	for i := len(ts.before(t.arrived)); i < len(ts) && ts[i].arrived == t.arrived; i++ {
		if ts[i] == t {
			return slices.Delete(ts, i, i+1)
		}
	}
	return ts
}

// replace atomically releases old and registers next. Either may be nil, and old may
// have been released already.
func (o *Order) replace(old, next *ticket) {
	if old == nil && next == nil {
		return
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if old != nil {
		o.changes, o.observers = o.changes.without(old), o.observers.without(old)
		if old.released != nil {
			close(old.released)
			old.released = nil
		}
	}
	if next != nil && next.kind&Changes != 0 {
		o.changes = o.changes.with(next)
	}
	if next != nil && next.kind&Observes != 0 {
		o.observers = o.observers.with(next)
	}
}

// await returns when t may run. It waits only for strictly earlier tickets, so waits
// cannot form a cycle.
func (o *Order) await(t *ticket) {
	o.sweeper.sweep(t.arrived, o.maxWait)
	for {
		earlier, released := o.predecessor(t)
		if earlier == nil {
			return
		}
		if earlier.conn.await(released, min(time.Until(earlier.expires), time.Until(t.expires))) {
			continue
		}
		if !time.Now().Before(t.expires) {
			return
		}
		o.replace(earlier, nil)
	}
}

// predecessor returns a ticket that t must wait for, or nil. It picks the latest, so
// that a release causes few spurious wake-ups.
func (o *Order) predecessor(t *ticket) (earlier *ticket, released <-chan struct{}) {
	o.mu.Lock()
	defer o.mu.Unlock()
	var candidates tickets
	if t.kind&Observes != 0 {
		candidates = o.changes.before(t.arrived)
	}
	if len(candidates) == 0 && t.kind&Changes != 0 {
		candidates = o.observers.before(t.arrived)
	}
	if len(candidates) == 0 {
		return nil, nil
	}
	earlier = candidates[len(candidates)-1]
	if earlier.released == nil {
		earlier.released = make(chan struct{})
	}
	return earlier, earlier.released
}
