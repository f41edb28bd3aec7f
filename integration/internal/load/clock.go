package load

import (
	"math"
	"sync"
	"time"
)

// Clock says when the nodes' clocks did not run as ours does: leases may then end
// early or late, which is no fault. The rest of what is promised of them stays. It
// may be used by many at a time; a nil Clock is one that was never disturbed.
type Clock struct {
	mu    sync.Mutex // guards all below
	start time.Time  // of the workload
	spans []span
	cuts  []span // see CutLink

	listings []span // see Listing

	recorded   delays
	holds      groupHolds
	moveBegan  int64         // see BeginMove
	onReplicas []slowCommand // see FrozenCommand and ApplyingCommand; they delay expiry, but excuse no timeout
	probing    bool          // see Workload.ProbeOutages
	served     int64         // when its last probe succeeded

	allowed delays // set by forLeases and never changed
}

// span is a time in ns since the workload began.
type span struct{ from, to int64 }

// Disturb begins a time of wrong clocks. It counts from a moment in the past: what had
// ended since, and nobody was there to notice it, ends by the wrong clocks. It is over
// when end is called, and so long after as it may take until the clocks' errors are felt
// no more.
func (c *Clock) Disturb(from time.Time) (end func(after time.Duration)) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := len(c.spans)
	c.spans = append(c.spans, span{int64(from.Sub(c.start)), math.MaxInt64})
	return func(after time.Duration) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.spans[at].to = int64(time.Since(c.start) + after)
	}
}

// CutLink begins a time in which two nodes that both serve clients cannot reach each other. They may
// lead the groups of a lease and of its attachment, which then stays until end is called.
func (c *Clock) CutLink() (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := len(c.cuts)
	c.cuts = append(c.cuts, span{int64(time.Since(c.start)), math.MaxInt64})
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.cuts[at].to = int64(time.Since(c.start) + leaseSlack)
	}
}

// afterCuts postpones a deadline for as long as it falls within a cut.
func (c *Clock) afterCuts(deadline int64) int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, cut := range c.cuts {
		if cut.from <= deadline {
			deadline = max(deadline, cut.to)
		}
	}
	return deadline
}

func (c *Clock) begin(start time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.start = start
}

// earliest is when something may end that lasts for d ns from call on.
func (c *Clock) earliest(call, d int64) int64 {
	for _, s := range c.all() {
		if s.from <= call+d && call <= s.to {
			return call
		}
	}
	return call + d
}

// latest is when something must have ended that lasts for d ns from ret on, and
// is noticed leaseSlack later at the most.
func (c *Clock) latest(ret, d int64) int64 {
	var allowed delays
	if c != nil {
		allowed = c.allowed
	}
	end := allowed.deadline(ret, d)
	for _, s := range c.all() {
		switch {
		case s.from > end || s.to < ret:
		case s.to == math.MaxInt64:
			return math.MaxInt64
		default:
			end = max(end, allowed.deadline(s.to, d))
		}
	}
	return end
}

// all are the spans so far, in the order in which they began.
func (c *Clock) all() []span {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return append([]span(nil), c.spans...)
}
