package block

import (
	"cmp"
	"slices"

	"coordd/commands"
	"coordd/internal/features"
	"coordd/resp"
	"coordd/store"
)

// escrowLease is the minimum timeout (ms) of a reservation in escrow. It outlasts the
// detection of a failed node, so an item that nobody has seen does not use up a try.
const escrowLease = 60_000

// usesEscrow reports whether the waiters of a queue run as soon as there is data.
func (s *serving) usesEscrow(q Queue) bool {
	return s.root.FeatureVersion() >= features.V2 && q.isExact()
}

// settleWithEscrow runs the commands of a queue's waiters while there is data.
func (s *serving) settleWithEscrow(q Queue) {
	s.releaseConfirmed(q)
	for place := s.first(q); place != "" && available(s.root, q) > 0; place = s.first(q) {
		if !s.runWaiter(s.waiting(place)) {
			return
		}
	}
}

// runWaiter runs the command of a queued waiter, and reports whether it had a result.
// The waiter has then left its queues.
func (s *serving) runWaiter(w *waiter) bool {
	if reply, done := s.recorded(w); done { // it takes nothing, so it has no undo
		s.serve(w, reply)
		return true
	}
	tx, args, qs := s.root.On(w.db), commands.DecodeRequest(w.args).Leased, QueuesOf(s.table, w.db, w.args)
	var finish func(resp.Reply) *undo
	prepared := commands.RunRead(tx, func() resp.Reply {
		finish = prepareUndo(tx, args, qs)
		return resp.OK
	})
	if prepared.IsError() {
		s.serve(w, commands.WrongGroup()) // sent again, it needs no undo
		return true
	}
	reply, got := s.attempt(w)
	if !got {
		return false
	}
	var u *undo
	if !reply.IsError() {
		u = finish(reply)
	}
	if u == nil {
		s.serve(w, reply)
		return true
	}
	s.leave(w)
	if u.deadline == 0 {
		u.deadline = s.deadlines[store.DBKey{DB: w.db, Key: u.keys[0]}]
	}
	if u.kind == undoReserve {
		commands.RenewReserved(tx, args, u.data, escrowLease)
	}
	e := &escrow{place: w.place, sequence: encodeUint(tx.NextToken()), index: tx.Index(), confirmed: w.place == s.self}
	if tx.FeatureVersion() >= features.V9 {
		u.takePermits(tx, e.sequence)
		u.noteLeases(tx)
	}
	putUndo(tx, w.place, u)
	for _, key := range u.keys {
		e.queues = append(e.queues, Queue{w.db, key, qs[0].Class})
	}
	s.escrows.add(e, string(reply.Append(nil, resp.Wire)))
	if !e.confirmed {
		s.root.Emit(Ready{[]ID{w.id}})
	}
	return true
}

// waitBehindEscrow queues a new client at keys that have escrows. What it takes is
// delivered after them, but needs no confirmation.
func (s *serving) waitBehindEscrow(w *waiter) resp.Reply {
	w.claimed = 0
	s.enter(w) // only LOCK refuses
	s.self = w.place
	s.answer = Queued
	s.runWaiter(w)
	s.run()
	return s.answer
}

// confirm notes that a client was connected after entry index.
func (s *serving) confirm(e *escrow, index uint64) {
	if index >= e.index {
		e.confirmed = true
		s.escrows.put(e)
		s.schedule(e.queues...)
	}
}

// releaseConfirmed delivers the confirmed escrows of a queue that depend on no other.
func (s *serving) releaseConfirmed(q Queue) {
	for e := s.escrows.oldest(q); e != nil && e.confirmed; e = s.escrows.oldest(q) {
		behind := func(other Queue) bool { return other != q && s.escrows.oldest(other).place != e.place }
		if slices.ContainsFunc(e.queues, behind) {
			return
		}
		s.release(e)
	}
}

// release delivers an escrow. The timeout of a reservation starts here.
func (s *serving) release(e *escrow) {
	w := s.waiting(e.place)
	if args := commands.DecodeRequest(w.args).Leased; s.table.Lookup(args[0]).Name == "reserve" {
		if tx, u := findUndo(s.root, e.place); u != nil {
			commands.RenewReserved(cmp.Or(tx, s.root.On(w.db)), args, u.data, 0)
		}
	}
	wire := s.escrows.remove(e)
	if _, ok := w.once(); ok {
		s.recordReply(w, parseReply(wire))
	}
	s.deliverWire(w, wire)
	s.schedule(e.queues...)
}

// revoke reverts the escrows of departing waiters, if they have any, and those that
// depend on them. These waiters all return to their places in the queues. A departing
// waiter whose command cannot be reverted counts as served.
func (s *serving) revoke(places []string) {
	var roots []*escrow
	departing := map[string]bool{}
	for _, place := range places {
		if e := s.escrows.get(place); e != nil && !departing[place] {
			roots = append(roots, e)
			departing[place] = true
		}
	}
	for _, e := range s.escrows.withDependents(roots) {
		w := s.waiting(e.place)
		tx, u := findUndo(s.root, e.place)
		// After SWAPDB, a waiter that stays would not find the element again.
		revertible := u != nil && (departing[e.place] || tx != nil && tx.DB() == w.db)
		if revertible && s.revert(tx, e.place, u) {
			s.escrows.remove(e)
			s.schedule(e.queues...)
			for _, q := range QueuesOf(s.table, w.db, w.args) {
				s.push(q, w.place)
				s.schedule(q)
			}
		} else if departing[e.place] {
			s.release(e)
		}
	}
}

// takeBack reverts the command of a client that left while its reply was on the way to
// its node.
func (s *serving) takeBack(id ID, place string) {
	tx, u := findUndo(s.root, place)
	if u == nil {
		return
	}
	if s.revert(tx, place, u) {
		s.drop(id, place)
	} else {
		dropUndo(s.root, place) // a repeated unwait must have the same outcome
	}
}

// revert applies an undo and, if that succeeds, deletes it. tx is nil if one of its keys was removed.
func (s *serving) revert(tx *store.Tx, place string, u *undo) bool {
	if tx == nil {
		return u.kind == undoReserve && s.discardItems(place, u)
	}
	if deferUndo(tx, u) {
		deleteUndo(tx, place, u)
		return true
	}
	u.dropEndedMembers(tx)
	recreates := tx.Type(u.keys[0]) == store.NoneType
	if !u.apply(tx) {
		return false
	}
	deleteUndo(tx, place, u)
	u.endPermits(tx)
	for _, key := range u.keys {
		s.schedule(s.at(tx.DB(), key)...)
	}
	if recreates && u.deadline != 0 {
		if s.deadlines == nil {
			s.deadlines = map[store.DBKey]int64{}
		}
		source := store.DBKey{DB: tx.DB(), Key: u.keys[0]}
		s.recreated = append(s.recreated, source)
		s.deadlines[source] = u.deadline
	}
	return true
}

// discardItems reverts a RESERVE whose list was removed. Its items would otherwise return at their timeout.
func (s *serving) discardItems(place string, u *undo) (reverted bool) {
	if deferUndo(s.root.On(0), u) {
		deleteUndo(s.root, place, u)
		return true
	}
	for tx := range withHiddenState(s.root) {
		reverted = commands.DiscardReserved(tx, u.keys[0], u.data) || reverted
	}
	s.root.Done()
	if reverted {
		deleteUndo(s.root, place, u)
		u.endPermits(s.root)
	}
	return reverted
}

// restoreDeadlines gives recreated keys their TTLs back. It runs after the waiters, which
// before feature version 9 get an element even if its key would have expired by now.
func (s *serving) restoreDeadlines() {
	for _, ref := range s.recreated {
		s.root.On(ref.DB).SetDeadline(ref.Key, s.deadlines[ref])
	}
	s.recreated, s.deadlines = nil, nil
}

// mayInherit reports whether a waiter whose timeout has passed may still get a result
// from an escrow. Those made after the timeout do not count, except for its own, so
// steady traffic cannot keep it waiting.
func (s *serving) mayInherit(w *waiter) bool {
	qs := QueuesOf(s.table, w.db, w.args)
	if len(qs) == 0 || !s.usesEscrow(qs[0]) {
		return false
	}
	if w.claimed == 0 {
		w.claimed = s.root.Index()
		s.put(w)
	}
	return s.escrows.get(w.place) != nil || s.escrows.anyAt(qs, w.claimed)
}
