package load

import (
	"slices"
	"time"

	"coordd/internal/renewal"
)

// delays are all that may extend a lock, lease or reservation.
type delays struct {
	outages []span // in order
	slow    []slowCommand
}

// slowCommand ran for a time within its span.
type slowCommand struct {
	span
	took int64
}

// openEnded stands for the length of a span that has not ended. Unlike the largest int64, it can be added to.
const openEnded = int64(24 * time.Hour)

func (c *Clock) beginProbing() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probing = true
	c.served = int64(time.Since(c.start))
}

func (c *Clock) endProbing() {
	c.noteService()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.probing = false
}

// noteService records that all groups serve.
func (c *Clock) noteService() {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := int64(time.Since(c.start))
	if now-c.served > int64(outageGap) {
		c.recorded.outages = append(c.recorded.outages, span{c.served, now})
	}
	c.served = now
}

// SlowCommand announces a command that will run for d, at some time before end is called.
func (c *Clock) SlowCommand(d time.Duration) (end func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	at := len(c.recorded.slow)
	now := int64(time.Since(c.start))
	c.recorded.slow = append(c.recorded.slow, slowCommand{span{now, now + openEnded}, int64(d)})
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.recorded.slow[at].to = int64(time.Since(c.start))
	}
}

// slowAfter is how long a command runs before it counts as slow.
const slowAfter = 250 * time.Millisecond

// FrozenCommand announces that a node has just resumed, after it was frozen for d in the middle of a
// command. If that has made the command slow, the other groups hear of it from now on.
func (c *Clock) FrozenCommand(d time.Duration) { c.noteOnReplica(d, renewal.Timeout) }

// ApplyingCommand announces that a replica begins to apply a command that takes d. One that lags does so after the reply.
func (c *Clock) ApplyingCommand(d time.Duration) { c.noteOnReplica(d, d) }

// noteOnReplica records a command that takes d, if it is slow. It can postpone expiry from now on, for a time.
func (c *Clock) noteOnReplica(d, postpones time.Duration) {
	if d < slowAfter {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	now := int64(time.Since(c.start))
	c.onReplicas = append(c.onReplicas, slowCommand{span{now, now + int64(postpones)}, int64(d)})
}

// forLeases returns a clock whose deadlines allow for the delays so far. The time since the last
// probe may yet turn out to be an outage.
func (c *Clock) forLeases() *Clock {
	if c == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	allowed := delays{slices.Clone(c.recorded.outages), slices.Concat(c.recorded.slow, c.onReplicas)}
	if c.probing {
		allowed.outages = append(allowed.outages, span{c.served, c.served + openEnded})
	}
	return &Clock{spans: slices.Clone(c.spans), allowed: allowed}
}

// deadline returns when a hold must have ended that was last renewed at from. Slow commands may
// add its TTL and the longest of them, however many there are.
func (d delays) deadline(from, ttl int64) int64 {
	end := d.afterUptime(from, ttl+int64(leaseSlack))
	for counted := int64(0); d.longestCommand(from, end) > counted; {
		counted = d.longestCommand(from, end)
		end = d.afterUptime(from, 2*ttl+counted+int64(leaseSlack))
	}
	return end
}

// afterUptime returns the time at which uptime ns outside outages have passed since from.
func (d delays) afterUptime(from, uptime int64) int64 {
	end := from + uptime
	for _, o := range d.outages {
		if o.to > from && o.from < end {
			end += o.to - max(o.from, from)
		}
	}
	return end
}

// downtime returns the ns of outages between two times.
func (d delays) downtime(from, to int64) (total int64) {
	for _, o := range d.outages {
		total += max(0, min(o.to, to)-max(o.from, from))
	}
	return total
}

// longestCommand returns the ns of the longest slow command between two times, or 0.
func (d delays) longestCommand(from, to int64) (longest int64) {
	for _, s := range d.slow {
		if s.to > from && s.from < to {
			longest = max(longest, s.took)
		}
	}
	return longest
}

// explain tells a report whether slow commands ran within a TTL before a time.
func (c *Clock) explain(at int64, ttl time.Duration) string {
	recent := func(s slowCommand) bool {
		return s.from < at && at < c.allowed.afterUptime(s.to, int64(ttl+leaseSlack))
	}
	if c != nil && slices.ContainsFunc(c.allowed.slow, recent) {
		return " behind slow commands"
	}
	return ""
}
