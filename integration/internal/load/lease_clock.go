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
	moves   []span // from the start of a copy to the activation of its slots

	// stops are the outages and the long holds on whole groups, in order. Only forLeases sets them.
	stops []span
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

// BeginMove announces that a group begins to copy slots. Moves follow each other.
func (c *Clock) BeginMove() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.moveBegan = int64(time.Since(c.start))
}

// EndMove announces that the group has activated the slots.
func (c *Clock) EndMove() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.recorded.moves = append(c.recorded.moves, span{c.moveBegan, int64(time.Since(c.start))})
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
	allowed := delays{
		outages: slices.Clone(c.recorded.outages), slow: slices.Concat(c.recorded.slow, c.onReplicas), moves: slices.Clone(c.recorded.moves),
	}
	if c.probing {
		allowed.outages = append(allowed.outages, span{c.served, c.served + openEnded})
	}
	allowed.stops = union(allowed.outages, c.holds.stops, c.holds.presentStops())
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

// afterUptime returns the time by which every group's lease clock has run for uptime ns since from. A group that
// activates slots sets its clock back by the stops since their copy began, also for what is newer than those.
func (d delays) afterUptime(from, uptime int64) int64 {
	end := d.afterStops(from, uptime)
	for _, move := range d.moves {
		if move.from < from && from < move.to && move.to < end {
			return d.afterStops(from, uptime+overlap(d.stops, move.from, from))
		}
	}
	return end
}

// afterStops returns the time at which uptime ns outside stops have passed since from.
func (d delays) afterStops(from, uptime int64) int64 {
	end := from + uptime
	for _, o := range d.stops {
		if o.to > from && o.from < end {
			end += o.to - max(o.from, from)
		}
	}
	return end
}

// downtime returns the ns of outages between two times.
func (d delays) downtime(from, to int64) int64 { return overlap(d.outages, from, to) }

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
