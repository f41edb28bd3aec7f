package session

import (
	"coordd/commands/core"
	"coordd/commands/trait"
)

// runner is a way to answer ops. Each answers the first ops of its segments, and the others have not run.
type runner uint8

const (
	byGroup      runner = iota // a segment for each group, in parallel: a proposal, or reads
	orderedReads               // the same for reads that must keep their order
	remoteReads                // orderedReads for a node that lacks a replica, if markReplicas fails
	atomically                 // one op, as a transaction across groups
	batched                    // ops of several groups, each in its own, in one transaction
	evaluated                  // the same on copies of their keys, which scripts need
	scatter                    // an op of which each group answers a part
	blocking                   // an op that may wait for data
	changeFeed                 // CHANGES, which may wait too
)

// perGroup reports whether each segment is a plain request to one group.
func (r runner) perGroup() bool { return r == byGroup || r == orderedReads }

// segmentBytes of arguments end a segment, so that it fills one log entry.
const segmentBytes = 1 << 20

// maxScattered bounds the ops of a scatter, each of which has a part for every group.
const maxScattered = 256

// mode is what a plan depends on besides the ops.
type mode struct {
	ordered bool          // the ops of different groups take effect in order
	shares  opKinds       // which of them may run together
	failed  core.GroupSet // get no segment
}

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
	savesTrips := m.ordered || head.route == acrossGroups
	if savesTrips && m.shares != 0 && head.lastStop().reason != mustRunAlone {
		together, n = shareable(ops, m)
	}
	switch {
	case head.spec.Is(trait.ChangeFeed):
		p.whole(changeFeed, ops[:1])
	case head.extra().blocked != nil:
		p.whole(blocking, ops[:1])
	case head.early:
		for n = 1; n < len(ops) && ops[n].early; {
			n++
		}
		p.split(ops[:n], m.failed, false)
		p.complete = p.complete && n == len(ops)
	case head.route == scattered:
		for n = 1; n < min(len(ops), maxScattered) && head.scattersWith(&ops[n]); {
			n++
		}
		p.whole(scatter, ops[:n])
	case together == orderedReads:
		p.split(ops[:n], m.failed, false)
		p.runner, p.covered, p.complete = orderedReads, n, n == len(ops)
	case together != byGroup:
		p.whole(together, ops[:n])
		p.covered = n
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
func (p *plan) split(ops []op, closed core.GroupSet, oneGroup bool) {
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
		if closed&o.groups == 0 && !o.lastStop().waits() {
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

// needsSizes reports whether the plan has enclosed reads that apply could not stop.
func (p *plan) needsSizes() bool {
	return (p.runner == batched || p.runner == evaluated) && p.segments[0].enclosed > 0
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
