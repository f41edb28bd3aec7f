package session

import "sync/atomic"

// localCopies decides when a read of several groups that accepts old data gets each group's local copy, which can
// show half a transaction. A group also has no leader during a leadership transfer, so one read must have waited
// in vain first. It is safe for concurrent use.
type localCopies struct {
	waitedInVain atomic.Bool // and no read has found all leaders since
}

// giveUp records that an atomic read has failed while a group had no leader.
func (c *localCopies) giveUp() { c.waitedInVain.Store(true) }

// needed reports whether to read copies. allLed says that every group has a leader.
func (c *localCopies) needed(allLed bool) bool {
	if allLed {
		c.waitedInVain.CompareAndSwap(true, false)
		return false
	}
	return c.waitedInVain.Load()
}

// runWhileLed runs an atomic read that accepts old data, or has it routed again once a group has lost its leader.
func (x *executor) runWhileLed(s *segment) outcome {
	ctx, cancel := x.node.Transactions.WhileLed(s.ctx, x.router.Active)
	defer cancel()
	s.ctx = ctx
	result := x.runSegment(s)
	if result.failed() && !x.allLed() {
		x.backend.copies.giveUp()
		return outcome{rerouted: true}
	}
	return result
}
