package session

import (
	"math"
	"slices"
	"sort"

	"coordd/commands"
)

// Reads in several groups keep their order without waiting for each other. All local replicas are marked,
// then confirmed, then read. A key that is unchanged since its mark had that value when the last mark was
// taken. So the replies hold up to and including the first read of a changed key, and the rest are dropped.

// markReplicas marks the replicas that the run has calls for, and reports whether this node has all of them.
func (r *run) markReplicas() bool {
	for i := r.round; i < len(r.shares); i++ {
		if sh := &r.shares[i]; sh.stopped() {
			e := r.exec.router.Cluster.Group(sh.group).Engine()
			if e == nil {
				return false
			}
			sh.mark = e.ReadMark()
		}
	}
	return true
}

// markPlainReads is markReplicas for a new run, which must have only plain reads.
func (r *run) markPlainReads() bool {
	for i := range r.shares {
		if sh := &r.shares[i]; sh.writes || slices.ContainsFunc(sh.calls, func(c call) bool { return !c.isPlain() }) {
			return false
		}
	}
	r.marked = r.markReplicas()
	return r.marked
}

// dropUnorderedReads follows reads that have run in parallel. It returns the number of the first command that
// is left without a reply.
func (r *run) dropUnorderedReads() (from uint64) {
	from = math.MaxUint64
	for i := r.round; i < len(r.shares); i++ {
		sh := &r.shares[i]
		if sh.err != nil || len(sh.calls) == 0 {
			continue
		}
		if sh.stopped() {
			from = min(from, sh.rest()[0].number)
		}
		e := r.exec.router.Cluster.Group(sh.group).Engine()
		for j := range sh.views {
			if c := &sh.calls[sh.from+j]; e == nil || commands.IsWrongGroup(sh.views[j]) || !e.UnchangedSince(sh.mark, c.spec, c.args) {
				from = min(from, c.number+1)
				break
			}
		}
	}
	for i := r.round; i < len(r.shares); i++ {
		sh := &r.shares[i]
		for n := len(sh.views); n > 0 && sh.calls[sh.from+n-1].number >= from; n-- {
			sh.views, sh.needs = slices.Delete(sh.views, n-1, n), 0
		}
	}
	return from
}

// readLocally runs a stretch of reads after markReplicas, and returns how many steps it has answered.
func (s *stretch) readLocally() int {
	r := s.run
	for i := r.round; i < len(r.shares); i++ {
		if sh := &r.shares[i]; sh.err == nil {
			r.exec.nextChunk(sh)
			sh.horizon, sh.writes, sh.confirmed, sh.asked, sh.needs = s.steps[len(s.steps)-1].number, false, false, false, 0
			sh.done = len(sh.next()) == 0
		} else {
			sh.done = true
		}
	}
	r.exec.start(r.shares[r.round:], false)
	from := r.dropUnorderedReads()
	return sort.Search(len(s.steps), func(i int) bool { return s.steps[i].number >= from })
}
