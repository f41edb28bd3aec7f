package block

import "coordd/commands"

// At feature version 1 there is no escrow: an element stays in its key until the first waiter's node has
// sent a Claim.
//
// A claim counts only for data that was there when it was asked for, not for data that was pushed after
// its client had disconnected. So a queue's mark has the entry since which there has been enough for all
// clients that were asked, and a claim has the entry that it answers. If other commands take some of that
// data, the mark is reset, older claims are stale, and their clients are asked again. The mark also has
// the last place that was asked, so no write asks twice, and one push to a key with ten thousand
// waiters asks one.
//
// A command with several keys is served only at the queue of the key that it would pop from, so that it
// overtakes no waiter there.

// maxAsked is how many clients of one queue are asked at a time. It bounds the work of an entry. The others
// are asked as soon as these are served.
const maxAsked = 256

// settleClaimed serves a queue from its head while there is data and the first waiter has a claim. It asks
// for a missing claim. A waiter that would pop from another key is served there, or here once that is empty.
func (s *serving) settleClaimed(q Queue) {
	for {
		place := s.first(q)
		if place == "" {
			return
		}
		n := available(s.root, q)
		if n == 0 {
			s.clearMark(q)
			return
		}
		m := s.mark(q)
		if m.since == 0 || s.countAsked(q, m) > n { // another command has taken their data
			m = mark{since: s.root.Index()}
			s.setMark(q, m)
		}
		w := s.waiting(place)
		if w.claimed < m.since {
			s.ask(q, m, n)
			return
		}
		if from, _ := s.source(w.db, w.args); from != q {
			s.follow(from, q)
			return
		}
		reply, got := s.attempt(w)
		if !got {
			s.clearMark(q)
			return
		}
		s.serve(w, reply)
	}
}

// ask asks for claims until n waiters have been asked under a mark.
func (s *serving) ask(q Queue, m mark, n int) {
	var ids []ID
	asked := m.asked
	s.eachAfter(q, m.asked, min(n, maxAsked), func(place string) {
		ids = append(ids, s.waiting(place).id)
		asked = place
	})
	if ids != nil {
		s.setMark(q, mark{m.since, asked})
		s.root.Emit(Ready{ids})
	}
}

// source returns the first of a command's queues that has both waiters and data for them.
func (s *serving) source(db int, args []string) (q Queue, ok bool) {
	for _, q := range QueuesOf(s.table, db, args) {
		if s.first(q) != "" && s.hasData(q) && !s.isWithheld(q) {
			return q, true
		}
	}
	return Queue{}, false
}

// isWithheld reports whether the elements of a list may be withheld from RESERVE. They are then kept for no waiter.
func (s *serving) isWithheld(q Queue) bool {
	return q.Class == listClass && commands.QueueWithholds(s.root.On(q.DB), q.Key)
}

func (s *serving) hasData(q Queue) bool {
	if q.isExact() {
		return available(s.root, q) > 0
	}
	return s.mark(q).since != 0
}
