package session

import (
	"math"
	"slices"
)

// With Coordinator.PipelineOrder, a run on several groups takes effect in the order of its commands. Each
// share then runs only as far as the next call of any other. That costs a round trip for each change
// of group, so a stretch with many is first tried as a whole (stretch.go). That takes three, or one if it
// only reads.

// needsOrder reports whether the current round must not run on its groups in parallel.
func (r *run) needsOrder() bool {
	busy := 0
	for i := r.round; i < len(r.shares) && len(r.steps)-r.answered > 1; i++ {
		busy += min(len(r.shares[i].calls), 1)
	}
	return busy > 1 && r.exec.node.Transactions.PipelineOrder() && (r.exec.isKnownToCross() || r.hasWrites() && r.exec.mayCross())
}

func (r *run) hasWrites() bool {
	for i := r.round; i < len(r.shares); i++ {
		if slices.ContainsFunc(r.shares[i].calls, call.writes) {
			return true
		}
	}
	return false
}

// horizon returns the number of the last command that a share may run now.
func (r *run) horizon(sh *share) uint64 {
	last := uint64(math.MaxUint64)
	for i := r.round; i < len(r.shares) && r.ordered; i++ {
		if other := &r.shares[i]; other != sh && other.stopped() {
			last = min(last, other.rest()[0].number)
		}
	}
	for i := r.answered; i < len(r.steps) && r.crosses && r.steps[i].number < last; i++ {
		if _, crosses := r.steps[i].many.(*crossing); crosses {
			last = r.steps[i].number
		}
	}
	return last
}

// executeThrough runs the calls up to those of a step. mayJoin allows a transaction.
func (r *run) executeThrough(st *step, mayJoin bool) {
	for {
		at := r.firstStopped()
		if at < 0 || r.shares[at].rest()[0].number > st.number {
			return
		}
		if sh := &r.shares[at]; !r.ordered || !mayJoin || !r.executeStretch() {
			if r.ordered || r.crosses {
				sh.horizon, sh.confirmed, sh.asked = r.horizon(sh), false, false // it follows what has run elsewhere
			}
			r.exec.resume(sh, r.out.Gone)
		}
	}
}
