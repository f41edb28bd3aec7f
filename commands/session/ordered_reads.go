package session

import "math"

// Reads in several groups keep their order without waiting for each other. All local replicas are marked,
// then confirmed, then read. A key that is unchanged since its mark had that value when the last mark was
// taken. So the replies hold up to and including the first read of a changed key, and the rest are dropped.

// markReplicas marks the replicas of a plan, and reports whether this node has all of them.
func (x *executor) markReplicas(p *plan) bool {
	for i := range p.segments {
		s := &p.segments[i]
		e := x.router.Cluster.Group(s.group).Engine()
		if e == nil {
			return false
		}
		s.mark = e.ReadMark()
	}
	return true
}

// dropUnorderedReads takes back the outcomes that do not hold.
func (q *queue) dropUnorderedReads() {
	x, p := q.x, &q.plan
	last := uint64(math.MaxUint64) // the number of the last op whose outcome holds
	for i := range p.segments {
		s := &p.segments[i]
		e := x.router.Cluster.Group(s.group).Engine()
		for _, o := range s.ops[:s.planned] {
			if !o.answered || o.err != nil || e == nil || !e.UnchangedSince(s.mark, o.call.spec, o.call.args) {
				last = min(last, o.number)
				break
			}
		}
	}
	for i := 0; i < len(p.segments) && last != math.MaxUint64; i++ {
		for _, o := range p.segments[i].ops[:p.segments[i].planned] {
			if o.number > last {
				x.replies.Release(o.held)
				o.answered, o.err, o.stop = false, nil, nil
				o.result = result{}
			} else if o.stop != nil {
				o.stop.confirmation = confirmation{} // it follows what was read elsewhere
			}
		}
	}
}
