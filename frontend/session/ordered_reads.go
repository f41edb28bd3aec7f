package session

import (
	"math"
)

// Reads in several groups keep their order without waiting for each other. A replica of each group is marked,
// then confirmed, then read. A key that is unchanged since its mark had that value when the last mark was
// taken. So the replies hold up to and including the first read of a changed key, and the rest are dropped.

// markReplicas marks the replicas of a plan. It reports false if that needs other nodes, and
// the connection's replies are large.
func (x *executor) markReplicas(p *plan) bool {
	var unmarked []*segment
	for i := range p.segments {
		s := &p.segments[i]
		if e := x.router.Cluster.Group(s.group).Engine(); e != nil {
			s.mark = e.ReadMark()
			continue
		}
		if x.largeReads {
			return false
		}
		mark, recent := x.backend.remoteMarks.recent(s.group)
		s.remote = remoteReplica{used: true, mark: mark}
		if !recent {
			unmarked = append(unmarked, s)
		}
	}
	if len(unmarked) > 0 {
		x.fetchMarks(unmarked)
	}
	return true
}

// isUnchanged reports whether the keys of a segment's op, which has been read, were as at its mark.
func (x *executor) isUnchanged(s *segment, position int) bool {
	if s.remote.used {
		return position < s.remote.unchanged
	}
	e, c := x.router.Cluster.Group(s.group).Engine(), &s.ops[:s.planned][position].call
	return e != nil && e.UnchangedSince(s.mark, c.spec, c.args)
}

// dropUnorderedReads takes back the outcomes that do not hold. A failure stays, since it has taken a timeout.
func (q *queue) dropUnorderedReads() {
	x, p := q.x, &q.plan
	last := uint64(math.MaxUint64) // the number of the last op whose outcome holds
	for i := range p.segments {
		s := &p.segments[i]
		for position, o := range s.ops[:s.planned] {
			if !o.answered || o.err != nil || !x.isUnchanged(s, position) {
				last = min(last, o.number)
				x.largeReads = x.largeReads || !o.answered
				break
			}
		}
	}
	for i := 0; i < len(p.segments) && last != math.MaxUint64; i++ {
		for _, o := range p.segments[i].ops[:p.segments[i].planned] {
			if o.number > last && o.err == nil {
				x.replies.Release(o.held)
				o.answered, o.stop = false, nil
				o.result = result{}
			} else if o.stop != nil {
				o.stop.confirmation = confirmation{} // it follows what was read elsewhere
			}
		}
	}
}
