package block

import (
	"maps"
	"math"
	"slices"

	"coordd/commands"
	"coordd/resp"
	"coordd/store"
)

// newWaiter decodes Wait or Rejoin. Either also confirms that the client is connected.
func newWaiter(tx *store.Tx, args []string) *waiter {
	id, command := decodeClient(args)
	return &waiter{id: id, claimed: tx.Index(), db: tx.DB(), args: command}
}

// wait is proposed once, so its reply is not kept.
func (h *Handlers) wait(tx *store.Tx, args []string) resp.Reply {
	s := newServing(h.table(), tx)
	w := newWaiter(tx, args)
	if !s.servesKeys(w) {
		return commands.WrongGroup()
	}
	if refusal := s.refuseHeld(w); refusal.IsError() {
		return refusal
	}
	if reply, done := s.supersede(w); done {
		return reply
	}
	qs := QueuesOf(s.table, w.db, w.args)
	if len(qs) > 0 && qs[0].Class == readClass {
		return s.waitToRead(w)
	}
	if len(qs) > 0 && s.usesEscrow(qs[0]) {
		s.schedule(qs...) // version 1 may have left data for earlier waiters
		s.run()
		if s.escrows.anyAt(qs, tx.Index()) {
			return s.waitBehindEscrow(w)
		}
	}
	if _, othersFirst := s.source(w.db, w.args); othersFirst {
		return s.waitBehindOthers(w)
	}
	reply, got := s.attempt(w)
	if got || len(qs) == 0 {
		s.recordReply(w, reply)
		return reply
	}
	w.claimed = 0
	if refusal := s.enter(w); refusal.IsError() {
		return refusal
	}
	return Queued
}

// waitBehindOthers queues a client at a key whose data is for earlier ones. It may still be served from
// another of its keys.
func (s *serving) waitBehindOthers(w *waiter) resp.Reply {
	s.enter(w) // only LOCK refuses, and it has no source
	s.self = w.place
	if s.serveNow(w) {
		return s.answer
	}
	return Queued
}

// serveNow reports whether a client that has just been queued is served at once. Otherwise it loses its claim,
// since it may disconnect while it waits.
func (s *serving) serveNow(w *waiter) bool {
	s.schedule(QueuesOf(s.table, w.db, w.args)...)
	s.run()
	if s.waiting(w.place) == nil {
		return true
	}
	w.claimed = 0
	s.put(w)
	return false
}

// rejoin may be proposed several times, so even an immediate reply is kept.
func (h *Handlers) rejoin(tx *store.Tx, args []string) resp.Reply {
	s := newServing(h.table(), tx)
	w := newWaiter(tx, args)
	if s.find(w.id) != "" {
		return resp.OK
	}
	if set, restricted := tx.Slots().Served(); restricted && !set.Has(HomeSlot(s.table, w.args)) {
		return commands.WrongGroup()
	}
	if !s.reenter(w) || s.serveNow(w) {
		return resp.OK
	}
	if s.escrows.get(w.place) == nil && canClaimIdle(s.table, tx, w.args) {
		s.runWaiter(w)
		s.run()
	}
	return resp.OK
}

// reenter queues a client that is already blocked, or gives it the reply that ends its wait.
func (s *serving) reenter(w *waiter) (queued bool) {
	reply, done := commands.WrongGroup(), true
	if s.servesKeys(w) {
		reply, done = s.supersede(w)
	}
	if done {
		w.place = s.nextPlace()
	} else if reply = s.enter(w); !reply.IsError() {
		return true
	}
	s.add(w)
	s.deliver(w, reply)
	return false
}

func (h *Handlers) claim(tx *store.Tx, args []string) resp.Reply {
	s := newServing(h.table(), tx)
	node := decodeNode(args)
	for _, claim := range decodeClaims(args) {
		w := s.waiting(s.find(node.Client(claim.Client)))
		if w == nil {
			continue
		}
		if e := s.escrows.get(w.place); e != nil {
			s.confirm(e, claim.Index)
			continue
		}
		qs := QueuesOf(s.table, w.db, w.args)
		if !slices.ContainsFunc(qs, s.usesEscrow) {
			w.claimed = max(w.claimed, claim.Index)
			s.put(w)
		}
		s.schedule(qs...)
	}
	s.run()
	return resp.OK
}

// retry runs a waiter's command again, unless it already has a result.
func (h *Handlers) retry(tx *store.Tx, args []string) resp.Reply {
	s := newServing(h.table(), tx)
	id, _ := decodeClient(args)
	if w := s.waiting(s.find(id)); w != nil && s.escrows.get(w.place) == nil {
		s.runWaiter(w)
		s.run()
	}
	return resp.OK
}

// late answers each client with its reply, or with null if there was nothing for it. Neither is certain
// while one of its keys has data that is kept for an earlier client, so it is then undecided. So is a
// client without a record, which is about to rejoin.
func (h *Handlers) late(tx *store.Tx, args []string) resp.Reply {
	s := newServing(h.table(), tx)
	return s.results(decodeClients(args), func(w *waiter) resp.Reply {
		if w == nil {
			return undecided
		}
		if _, kept := s.source(w.db, w.args); kept || s.mayInherit(w) {
			return undecided
		}
		s.recordTimeout(w)
		s.dismiss(w)
		return resp.Null
	})
}

// unwait reverts the commands of clients and answers null for each, or the reply if
// its command cannot be reverted.
func (h *Handlers) unwait(tx *store.Tx, args []string) resp.Reply {
	s := newServing(h.table(), tx)
	ids := decodeClients(args)
	byPlace := map[string]ID{}
	for _, id := range ids {
		byPlace[s.find(id)] = id
	}
	places := slices.Sorted(maps.Keys(byPlace))
	s.revoke(places)
	for _, place := range slices.Backward(places) {
		s.takeBack(byPlace[place], place)
	}
	return s.results(ids, func(w *waiter) resp.Reply {
		if w != nil {
			s.dismiss(w)
		}
		return resp.Null
	})
}

// results encodes an Answer. For a client without a reply it calls unserved, with nil if there is no record.
// Replies stay in the state, because the answer may get lost.
func (s *serving) results(ids []ID, unserved func(w *waiter) resp.Reply) resp.Reply {
	results := make([]resp.Reply, 0, len(ids))
	missing := false
	for _, id := range ids {
		place := s.find(id)
		missing = missing || place == ""
		if wire, ok := s.keptReply(place); ok {
			results = append(results, resp.Bulk(wire))
		} else {
			results = append(results, unserved(s.waiting(place)))
		}
	}
	s.run()
	if _, restricted := s.root.Slots().Served(); restricted && missing {
		results = append(results, servedSlots(s.root))
	}
	return resp.Array(results...)
}

func (h *Handlers) heard(tx *store.Tx, args []string) resp.Reply {
	s := newServing(h.table(), tx)
	missing := false
	for _, id := range decodeClients(args) {
		place := s.find(id)
		missing = missing || place == ""
		if _, ok := s.keptReply(place); ok {
			s.drop(id, place)
		}
	}
	if missing {
		return servedSlots(tx)
	}
	return resp.OK
}

// forget keeps the replies of a node that is only unreachable, since it may return and ask for them.
func (h *Handlers) forget(tx *store.Tx, args []string) resp.Reply {
	s := newServing(h.table(), tx)
	node := decodeNode(args)
	unreachable := node.Start == 0
	before := node.Start
	if unreachable {
		before = math.MaxUint64
	}
	clients := s.clientsOf(node.Origin, before)
	places := make([]string, len(clients))
	for i, c := range clients {
		places[i] = c.place
	}
	s.revoke(places)
	for _, c := range clients {
		w := s.waiting(c.place)
		if w != nil {
			s.leave(w)
		}
		if w != nil || !unreachable {
			s.drop(c.id, c.place)
		}
	}
	s.run()
	if unreachable {
		tx.Emit(Absent{node.Origin})
	}
	return resp.OK
}
