package session

import (
	"coordd/commands"
	"coordd/commands/trait"
)

// runner is a way to answer ops. Each answers the first ops of its segments, and the others have not run.
type runner uint8

const (
	byGroup      runner = iota // a segment for each group, in parallel: a proposal, or reads
	orderedReads               // the same for reads that must keep their order
	remoteReads                // orderedReads for a node that lacks a replica
	atomically                 // one op, as a transaction across groups
	batched                    // ops of several groups, each in its own, in one transaction
	evaluated                  // the same on copies of their keys, which scripts need
	scatter                    // an op of which each group answers a part
	blocking                   // an op that may wait for data
)

const (
	// segmentBytes of arguments end a segment, so that it fills one log entry.
	segmentBytes = 1 << 20

	// The ops of several groups that run together weigh at most sharedWeight. Apply cannot interrupt
	// them, so an op that may be slow or have a large reply counts for more.
	sharedWeight = 1024
	heavyOp      = 8

	// The round trips that a transaction must save.
	batchedTrips   = 4
	evaluatedTrips = 8
)

// mode is what a plan depends on besides the ops.
type mode struct {
	ordered bool              // the ops of different groups take effect in order
	shares  sharing           // which of them may run together
	failed  commands.GroupSet // get no segment
}

// sharing is what an op needs in order to run together with those of other groups. Each level includes the lower ones.
type sharing uint8

const (
	noSharing   sharing = iota
	plainReads          // use just the keys that they name, and need no metadata of their own
	plainWrites         // likewise
	wrappedOps          // ONCE and transactions
	scriptOps
	neverShared
)

// plan is one attempt at the first ops of a queue. It follows from them and the mode alone.
type plan struct {
	runner   runner
	segments []segment
	covered  int  // the ops that it has considered
	complete bool // it leaves none of the queue's out
}

// make plans an attempt. The first op has no answer, and does not wait.
func (p *plan) make(ops []op, m mode) {
	head := &ops[0]
	together, n := byGroup, 0
	if m.shares != noSharing && (m.ordered || head.route == acrossGroups) && !head.last().alone {
		together, n = shareable(ops, m)
	}
	switch {
	case head.has().blocked != nil:
		p.whole(blocking, ops[:1])
	case head.early:
		for n = 1; n < len(ops) && ops[n].early; {
			n++
		}
		p.split(ops[:n], m.failed, false)
		p.complete = p.complete && n == len(ops)
	case head.route == scattered:
		for n = 1; n < len(ops) && head.has().acknowledges && ops[n].has().acknowledges; {
			n++
		}
		p.whole(scatter, ops[:n])
	case together == orderedReads:
		p.split(ops[:n], m.failed, false)
		p.runner, p.covered, p.complete = orderedReads, n, n == len(ops)
	case together != byGroup:
		p.whole(together, ops[:n])
	case head.route == acrossGroups:
		p.whole(atomically, ops[:1])
	default:
		p.split(ops, m.failed, m.ordered)
	}
}

// whole makes one segment of all ops that have no answer.
func (p *plan) whole(r runner, ops []op) {
	p.reset()
	p.runner = r
	s := p.segmentOf(ops[0].group())
	for i := range ops {
		if !ops[i].answered {
			s.add(&ops[i])
		}
	}
}

// split gives each group the first of its ops, up to an op that needs several. A group whose earlier replies have not
// been taken gets none, which bounds their memory. oneGroup ends the plan at the first op of a second group.
func (p *plan) split(ops []op, closed commands.GroupSet, oneGroup bool) {
	p.reset()
	p.runner, p.complete = byGroup, true
	var s *segment
	for i := range ops {
		o := &ops[i]
		if o.answered {
			closed |= o.groups
			continue
		}
		if o.route != inGroup || oneGroup && o.groups != ops[0].groups {
			p.complete = false
			return
		}
		if closed&o.groups == 0 && !o.last().waits {
			if s == nil || s.groups != o.groups {
				s = p.segmentOf(o.group())
			}
			if s.fits(o) {
				s.add(o)
				continue
			}
		}
		closed, p.complete = closed|o.groups, false
	}
}

// segmentOf returns a group's segment, which is valid until the next call.
func (p *plan) segmentOf(group int) *segment {
	for i := range p.segments {
		if p.segments[i].group == group {
			return &p.segments[i]
		}
	}
	if n := len(p.segments); n < cap(p.segments) {
		p.segments = p.segments[:n+1] // reset has emptied it
	} else {
		p.segments = append(p.segments, segment{})
	}
	s := &p.segments[len(p.segments)-1]
	s.group = group
	return s
}

// lastProposals returns how many proposals end the queue's work, or 0 if more may follow them.
func (p *plan) lastProposals() (n int) {
	for i := range p.segments {
		if p.complete && p.segments[i].writes {
			n++
		}
	}
	return n
}

func (p *plan) reset() {
	for i := range p.segments {
		p.segments[i].reset()
	}
	*p = plan{segments: p.segments[:0]}
}

// shareable returns the cheapest runner that saves enough round trips by running the first n ops together, or byGroup.
func shareable(ops []op, m mode) (_ runner, n int) {
	var (
		most                 sharing // that the ops so far need
		trips, weight, bytes int     // trips that they would take one by one, beyond the first
		writes, inPlace      bool
		last                 *op
	)
	best := func() runner {
		switch {
		case most == plainReads && trips > 0:
			return orderedReads
		case writes && most < scriptOps && trips >= batchedTrips:
			return batched
		case writes && most == scriptOps && trips >= evaluatedTrips:
			return evaluated
		}
		return byGroup
	}
	for ; n < len(ops); n++ {
		o := &ops[n]
		if o.answered && o.groups == 0 { // a refusal, or QUEUED
			continue
		}
		needs := o.sharing()
		if needs > m.shares || o.groups&m.failed != 0 || best() != byGroup && needs > most && (needs == scriptOps || needs == wrappedOps && !writes) {
			break
		}
		weight, bytes = weight+max(1, len(o.queued())), bytes+o.call.size
		if !o.writes() || commands.ClassOf(o.call.spec) == commands.SlowBatch {
			weight += heavyOp - 1
		}
		inPlace = inPlace || m.shares == scriptOps && o.any(needsItsGroup)
		if weight > sharedWeight || bytes > segmentBytes || inPlace && max(most, needs) == scriptOps {
			break
		}
		switch {
		case last != nil && o.route == acrossGroups:
			trips += evaluatedTrips
		case last != nil && m.ordered && o.groups != last.groups:
			trips++
		}
		most, writes, last = max(most, needs), writes || o.writes(), o
	}
	return best(), n
}

func (o *op) sharing() sharing {
	switch {
	case o.answered, o.early, o.last().waits, o.route == scattered, o.route == acrossGroups && o.call.script == 0, isRefusal(o.call.spec):
		return neverShared
	case o.tx != nil && (len(o.tx.Watched) > 0 || len(o.tx.Queue) == 0 || o.tx.Mixed()), o.any(reachesOtherKeys):
		return neverShared
	case o.call.script > 0:
		return scriptOps
	case o.once != nil || o.tx != nil:
		return wrappedOps
	case o.writes():
		return plainWrites
	}
	return plainReads
}

// reachesOtherKeys reports whether a command has no keys, or depends on more than them although it is no script.
func reachesOtherKeys(spec *commands.Spec, args []string) bool {
	return spec.Flags&(commands.Internal|commands.AllShards) != 0 || spec.Is(trait.Lease) || !hasKeys(spec, args) ||
		commands.SortPatterns(spec, args) != nil
}

// needsItsGroup reports whether a command should not run on copies: it renews a lock, or inspects a key as OBJECT does.
func needsItsGroup(spec *commands.Spec, _ []string) bool {
	return spec.Is(trait.Renews) || spec.Flags&commands.Write == 0 && spec.Keys.First == 2
}
