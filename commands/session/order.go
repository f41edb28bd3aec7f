package session

import (
	"math"
	"slices"

	"coordd/commands"
	"coordd/commands/crossgroup"
	"coordd/commands/session/internal/output"
	"coordd/resp"
)

// With Coordinator.PipelineOrder, a run on several groups takes effect in the order of its commands. Each
// share then runs only as far as the next call of any other. That costs a round trip for each change
// of group, so a stretch with many is first tried as one transaction, which takes three, or one if it
// only reads.

const (
	// A stretch weighs at most stretchWeight. Apply cannot interrupt it, so a call that may be slow or
	// have a large reply counts for more.
	stretchWeight = 1024
	heavyCall     = 8

	// stretchChanges is how many changes of group make a stretch with writes worth a transaction.
	stretchChanges = 4
	// stretchReplies is the memory in bytes of a group's replies after which a stretch of reads ends.
	stretchReplies = 1 << 20
)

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

// stretch returns the next steps that can be one transaction, and whether that saves round trips.
func (r *run) stretch() (steps []*step, writes, saves bool) {
	changes, weight, bytes := 0, 0, 0
	for i := r.answered; i < len(r.steps); i++ {
		st := &r.steps[i]
		if st.line != "" {
			continue
		}
		if st.many != nil || st.Share < r.round || r.shares[st.Share].err != nil {
			break
		}
		c := r.shares[st.Share].calls[st.Call]
		if weight++; !c.writes() || commands.ClassOf(c.spec) == commands.SlowBatch {
			weight += heavyCall - 1
		}
		if bytes += size(c.args); weight > stretchWeight || bytes > chunkBytes || !c.isPlain() {
			break
		}
		if len(steps) > 0 && steps[len(steps)-1].Share != st.Share {
			changes++
		}
		steps, writes = append(steps, st), writes || c.writes()
	}
	return steps, writes, changes >= stretchChanges || changes > 0 && !writes
}

// isPlain reports whether a call uses just the keys that it names, and needs no metadata of its own.
func (c call) isPlain() bool {
	return c.once == nil && c.script == 0 && c.spec.Flags&(commands.Internal|commands.AllShards) == 0 &&
		(c.spec.Keys.First > 0 || c.spec.Keys.Find != nil) && commands.SortPatterns(c.spec, c.args) == nil
}

// executeStretch tries the next steps as one transaction, and reports whether that has answered any.
func (r *run) executeStretch() bool {
	x := r.exec
	if r.steps[r.answered].number <= r.tried || x.state.Told() || r.out.Gone { // pushes follow single commands
		return false
	}
	steps, writes, saves := r.stretch()
	if len(steps) > 0 {
		r.tried = steps[len(steps)-1].number
	}
	if !saves {
		return false
	}
	var work commands.Transaction
	for _, st := range steps {
		work.Calls = append(work.Calls, commands.Call{DB: x.state.DB, Args: r.shares[st.Share].calls[st.Call].args})
	}
	args := work.Encode(!writes)
	result := x.across(call{spec: x.node.Table.Lookup(args[0]), args: args}, crossgroup.Request{NoWait: true, Pipeline: true, ReadBudget: stretchReplies})
	replies := result.Reply.Elems
	switch failures := x.node.failures(); {
	case result.Err != nil && writes && result.Err != crossgroup.ErrBusy && failures.Unknown(result.Err):
		replies = slices.Repeat([]resp.Reply{failures.Reply(result.Err, true)}, len(steps))
	case !writes:
		if at := slices.IndexFunc(replies, commands.IsLimitError); at >= 0 {
			replies, r.tried = replies[:at], steps[at].number
		}
	}
	for i, reply := range replies {
		x.give(&r.shares[steps[i].Share], steps[i].Call, steps[0].number, reply)
	}
	return len(replies) > 0
}

// give adds the reply to a share's next call to its chunk. The first of a stretch, which begins at
// command number from, starts a new chunk.
func (x *executor) give(sh *share, call int, from uint64, reply resp.Reply) {
	if call == 0 || sh.calls[call-1].number < from {
		x.nextChunk(sh)
		sh.writes = false
	}
	memory, _ := output.Measure(&reply)
	x.hold(sh, memory)
	sh.views = append(sh.views, reply)
}
