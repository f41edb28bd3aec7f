package block

// At feature version 1 there is no escrow: an element stays in its key until the first
// waiter's node has sent coordd.claim.
//
// A claim counts for what was there when it was asked for, and for nothing that
// was pushed after its client had gone. A queue therefore notes since which entry
// there has been enough for all who were asked (its mark), and a claim bears the
// entry that it answers. When others have taken something from under them the
// mark is made anew, older claims are stale, and their clients are asked again.
// The mark also notes up to which place clients have been asked, so no touch asks
// twice, and one push to a key with ten thousand clients asks one.
//
// A command over several keys is only served at the queue of the key that it would
// take from: nobody is overtaken there.

// mostAsked is how many clients of one queue are asked at a time, however much
// there is: it bounds what one entry does, and the others are asked as soon as
// these are served.
const mostAsked = 256

// settleClaimed serves a queue from its head: as long as there is something, its first
// has said that it is there, and its attempt yields something. If the first has
// not said so, it is asked. If it would take at another of its keys, its turn
// comes there, or here when there is nothing any more.
func (s *serving) settleClaimed(q queue) {
	for {
		place := s.first(q)
		if place == "" {
			return
		}
		n := holds(s.root, q)
		if n == 0 {
			s.dry(q)
			return
		}
		m := s.mark(q)
		if m.since == 0 || s.asked(q, m) > n { // somebody else has taken what they were asked for
			m = mark{since: s.root.Index()}
			s.setMark(q, m)
		}
		w := s.waiting(place)
		if w.claimed < m.since {
			s.ask(q, m, n)
			return
		}
		if from, _ := s.source(w.db, w.args); from != q {
			s.later(from, q)
			return
		}
		reply, got := s.attempt(w)
		if !got {
			s.dry(q)
			return
		}
		s.serve(w, reply)
	}
}

// ask asks as many clients as there may be something for, but for those who
// were asked since there has been something.
func (s *serving) ask(q queue, m mark, n int) {
	var ids []waiterID
	asked := m.asked
	s.next(q, m.asked, min(n, mostAsked), func(place string) {
		ids = append(ids, s.waiting(place).id)
		asked = place
	})
	if ids != nil {
		s.setMark(q, mark{m.since, asked})
		s.root.Emit(ready{ids})
	}
}

// source is the queue of the key from which a command's attempt would take: the
// first that holds something, of those where anybody waits.
func (s *serving) source(db int, args []string) (q queue, ok bool) {
	for _, q := range queuesOf(s.table, db, args) {
		switch {
		case s.first(q) == "":
		case q.isExact() && holds(s.root, q) > 0, !q.isExact() && s.mark(q).since != 0:
			return q, true
		}
	}
	return queue{}, false
}
