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
	mu     sync.Mutex // guards all below
	start  time.Time  // of the workload
	spans  []span
	cuts   []span // see CutLink
	pauses []span // see PauseLeases

	failovers bool   // the cluster may be without a leader at times; never changes
	outages   []span // in order; set by withOutages and never changed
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
func (c *Clock) CutLink() (end func()) { return c.open(&c.cuts, leaseSlack) }

// PauseLeases begins a time that counts as an outage, also for leases whose clients are served meanwhile.
// A slot move extends all leases of the destination, and a slow command those of all groups.
func (c *Clock) PauseLeases() (end func()) { return c.open(&c.pauses, 0) }

// open adds a span that lasts until some time after end is called.
func (c *Clock) open(spans *[]span, after time.Duration) (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := len(*spans)
	*spans = append(*spans, span{int64(time.Since(c.start)), math.MaxInt64})
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		(*spans)[at].to = int64(time.Since(c.start) + after)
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
	end := c.afterUptime(ret, d+leaseSlack.Nanoseconds())
	for _, s := range c.all() {
		switch {
		case s.from > end || s.to < ret:
		case s.to == math.MaxInt64:
			return math.MaxInt64
		default:
			end = max(end, c.afterUptime(s.to, d+leaseSlack.Nanoseconds()))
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
