package lock

import (
	"cmp"
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/resp"
	"coordd/store"
)

// deadlockSearch decides whether a new request in a wait queue causes a deadlock.
// Only enqueuing can: a grant adds no dependency.
//
// With shared locks and permits a cycle is not sufficient, because a stuck holder is
// harmless while there is capacity beside it. The search therefore reduces the
// wait-for graph. It collects every owner that the requester depends on and assumes
// that all are stuck. It then repeatedly finds an owner that would still get all its
// locks, and treats that owner's locks as released. There is a deadlock if the
// requester remains blocked on any lock. Its earlier requests count too: a holder
// enters the queue ahead of other owners, and may block the one that it waits for.
//
// Of the owners ahead in a queue, only the busy ones (those that also wait for
// another lock) are visited. The others release the lock if they get it, and a count
// shows whether they do, so a long queue for one lock adds no cost.
//
// Owners are only names, which unrelated users may share. So a request counts only if the
// requester's user may use its lock.
//
// The search runs in apply and must be fast. Each queue is traversed once, resuming
// where it stopped.
type deadlockSearch struct {
	waitQueues
	user      core.Judge // nil without restrictions
	requester *waiter
	waiters   map[string]*waiter // by owner
	found     []*waiter          // the same, in order
	locks     map[lockID]*lockState
	pending   []*lockState // locks whose queues may advance
}

// waiter is an owner that the requester may depend on.
type waiter struct {
	owner   string
	number  int // in discovery order
	waits   []waitEdge
	blocked int          // number of waits not yet known to succeed
	holds   []*lockState // including simulated grants
}

// waitEdge links a waiter to a lock that it waits for.
type waitEdge struct {
	*lockState
	waitEntry
}

// lockState is the simulated state of a lock and its wait queue.
type lockState struct {
	seen  string         // all busy owners before this position were visited
	queue []queuedWaiter // in queue order

	served   int              // length of the prefix of queue that gets the lock
	last     string           // position of the last one served
	mode     store.LockMode   // current or simulated mode
	holding  map[*waiter]bool // the holders that are stuck
	reported bool             // describeCycle has seen the holders
}

// queuedWaiter is a waiter with its request for one lock.
type queuedWaiter struct {
	*waiter
	want waitEntry
}

// checkDeadlock returns an error if the request that was just enqueued causes a
// deadlock, and the zero reply otherwise.
func checkDeadlock(tx *store.Tx, requester string, lock lockID) (refusal resp.Reply) {
	s := &deadlockSearch{waitQueues: waitQueuesOf(tx), waiters: map[string]*waiter{}, locks: map[lockID]*lockState{}}
	s.user, _ = tx.Caller().(core.Judge)
	s.requester = s.visit(requester)
	for i := 0; i < len(s.found); i++ { // grows during the loop
		w := s.found[i]
		s.waitQueues.waits(w.owner).Each(func(lock, text string) bool {
			if s.counts(lock) {
				s.collect(w, parseWaitEntry(lock, text))
			}
			return true
		})
	}
	for _, l := range s.pending {
		slices.SortFunc(l.queue, func(a, b queuedWaiter) int { return cmp.Compare(a.want.position, b.want.position) })
	}
	for len(s.pending) > 0 && s.requester.blocked > 0 {
		l := s.pending[0]
		s.pending = s.pending[1:]
		s.advance(l)
	}
	if s.requester.blocked > 0 {
		return errDeadlock(s.describeCycle(lock))
	}
	return resp.Reply{}
}

// visit returns the waiter for an owner, or nil if the owner waits for nothing.
func (s *deadlockSearch) visit(owner string) *waiter {
	w := s.waiters[owner]
	if w == nil && s.isWaiting(owner) {
		w = &waiter{owner: owner, number: len(s.found)}
		s.waiters[owner] = w
		s.found = append(s.found, w)
	}
	return w
}

func (s *deadlockSearch) isWaiting(owner string) (is bool) {
	waits := s.waitQueues.waits(owner)
	if s.user == nil {
		return waits.Len() > 0
	}
	waits.Each(func(lock, _ string) bool {
		is = s.counts(lock)
		return !is
	})
	return is
}

func (s *deadlockSearch) counts(lock string) bool {
	name := parseLockID(lock).name
	return core.MayUseKey(s.user, name, core.Read) || core.MayUseKey(s.user, name, core.Write)
}

// collect records one request of a waiter and visits the owners that it depends on.
func (s *deadlockSearch) collect(w *waiter, entry waitEntry) {
	l := s.locks[entry.lock]
	if l == nil {
		held, _ := s.tx.On(entry.lock.db).Lock(entry.lock.name) // the key may have changed type
		l = &lockState{mode: held.Mode(), holding: map[*waiter]bool{}}
		s.locks[entry.lock] = l
		s.pending = append(s.pending, l)
		held.Each(func(h store.Holder) bool {
			if holder := s.visit(h.Owner); holder != nil {
				l.heldBy(holder)
			}
			return true
		})
	}
	l.queue = append(l.queue, queuedWaiter{w, entry})
	w.waits = append(w.waits, waitEdge{l, entry})
	w.blocked++
	if entry.position > l.seen {
		busy := s.read(busyPrefix + entry.lock.text())
		busy.Range(busy.SeekLex(l.seen, false), busy.SeekLex(entry.position, false), func(m string, _ float64) bool {
			_, owner := cutPosition(m)
			s.visit(owner)
			return true
		})
		l.seen = entry.position
	}
}

func (l *lockState) heldBy(w *waiter) {
	if !l.holding[w] {
		l.holding[w] = true
		w.holds = append(w.holds, l)
	}
}

// advance simulates grants until the queue blocks. Stuck owners keep what they hold
// or get; all others release it.
func (s *deadlockSearch) advance(l *lockState) {
	for ; l.served < len(l.queue) && s.reaches(l) && l.fits(l.queue[l.served]); l.served++ {
		next := l.queue[l.served]
		l.mode, l.last = next.want.with.mode(), next.want.position
		l.heldBy(next.waiter)
		next.blocked--
		if next.blocked > 0 || next.waiter == s.requester {
			continue
		}
		for _, held := range next.holds {
			delete(held.holding, next.waiter)
			if held != l {
				s.pending = append(s.pending, held)
			}
		}
	}
}

// reaches reports whether every request ahead of the next waiter can be granted.
func (s *deadlockSearch) reaches(l *lockState) bool {
	want := l.queue[l.served].want
	return s.allFit(want.lock, l.last, want.position, l.mode, len(l.holding))
}

// fits reports whether a request is compatible with the stuck holders.
func (l *lockState) fits(r queuedWaiter) bool {
	others := len(l.holding)
	if l.holding[r.waiter] {
		others--
	}
	return r.want.with.fits(l.mode, others)
}

// allFit reports whether every request between two queue positions is compatible
// with n holders in the given mode. after is "" for the head of the queue.
func (q waitQueues) allFit(lock lockID, after, before string, mode store.LockMode, n int) bool {
	if n == 0 {
		return true
	}
	queue := q.read(queuePrefix + lock.text())
	all := queue.SeekLex(before, false)
	if after != "" {
		all -= queue.SeekLex(after, false) + 1
	}
	shared := q.read(sharedPrefix + lock.text())
	for at := 0; all > 0 && at < shared.Len(); {
		m, _ := shared.At(at)
		with := parseSharing(m)
		if with.fits(mode, n) {
			all -= shared.SeekLex(with.text()+before, false) - shared.SeekLex(with.text()+after, after != "")
		}
		at = shared.SeekLex((with + 1).text(), false)
	}
	return all == 0
}

// maxCycleSteps limits how much of a cycle the error shows.
const maxCycleSteps = 8

// describeCycle formats the shortest wait-for cycle through the requester.
func (s *deadlockSearch) describeCycle(lock lockID) string {
	paths := []*waitPath{{waiter: s.requester}}
	seen := map[*waiter]bool{}
	for i := 0; i < len(paths); i++ { // grows during the loop
		for _, at := range paths[i].waits {
			for _, other := range s.blockers(paths[i].waiter, at) {
				next := &waitPath{waiter: other, from: paths[i], lock: at.lock}
				if other == s.requester {
					return next.String()
				}
				if !seen[other] {
					seen[other] = true
					paths = append(paths, next)
				}
			}
		}
	}
	// The requester depends on an existing cycle, which SWAPDB created.
	return errs.Printable(s.requester.owner) + " for " + errs.Printable(lock.name) + ", which others wait for in a circle"
}

// blockers returns the waiters that block w on one lock, except those already
// reported for it. It returns w if w alone blocks the requests ahead of it.
func (s *deadlockSearch) blockers(w *waiter, at waitEdge) []*waiter {
	if at.served == len(at.queue) || at.position < at.queue[at.served].want.position {
		return nil
	}
	next := at.queue[at.served]
	if isBusy := len(next.waits) > 1 || next.waiter == s.requester; isBusy && next.waiter != w && s.reaches(at.lockState) {
		return []*waiter{next.waiter}
	}
	if at.reported {
		return nil
	}
	at.reported = w != s.requester // the requester may be a holder
	var others []*waiter
	for other := range at.holding {
		if other != w {
			others = append(others, other)
		}
	}
	if others == nil {
		return []*waiter{w}
	}
	slices.SortFunc(others, func(a, b *waiter) int { return cmp.Compare(a.number, b.number) })
	return others
}

// waitPath is a path in the wait-for graph, linked back to the requester.
type waitPath struct {
	*waiter
	from *waitPath
	lock lockID
}

func (t *waitPath) String() string {
	var steps []string
	for ; t.from != nil; t = t.from {
		steps = append(steps, errs.Printable(t.from.owner)+" for "+errs.Printable(t.lock.name))
	}
	slices.Reverse(steps)
	if len(steps) > maxCycleSteps {
		steps = append(steps[:maxCycleSteps], "...")
	}
	return strings.Join(steps, ", ")
}
