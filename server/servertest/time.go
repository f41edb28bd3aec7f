package servertest

import "time"

// FastForward advances the clocks of the node's whole cluster by d, rounded up to milliseconds,
// like DEBUG FAST-FORWARD. When it returns, the keys, locks, leases and reservations that are due
// have expired, and scheduled items have been pushed. Timeouts of blocked commands are not affected.
func (n *Node) FastForward(d time.Duration) {
	n.t.Helper()
	if d < 0 {
		n.t.Fatalf("servertest: FastForward(%v): time cannot go back", d)
	}
	clock, ms := n.clock.Load(), d.Milliseconds()
	if clock.Running.Err() != nil {
		n.t.Fatalf("servertest: FastForward(%v): the node is stopped", d)
	}
	if d%time.Millisecond != 0 {
		ms++
	}
	if err := clock.FastForward(ms, timeout); err != nil {
		n.t.Fatalf("servertest: FastForward(%v): %v", d, err)
	}
}

// FastForward is [Node.FastForward] on the leader. Every group needs a quorum.
func (c *Cluster) FastForward(d time.Duration) {
	c.t.Helper()
	c.Leader().FastForward(d)
}
