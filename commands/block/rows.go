package block

import (
	"maps"
	"math"
	"slices"

	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// The words of the log. They are in logs and never change.
//
//	coordd.wait    origin start number command...    an attempt, else a place
//	coordd.rejoin  origin start number command...    a place, for a client that had one
//	coordd.claim   origin start (number entry)...    these clients are there, asked in that entry
//	coordd.late    origin start number...            their time is over; what they were served before
//	coordd.unwait  origin start number...            these wait no more; what they were served before
//	coordd.heard   origin start number...            their replies have arrived
//	coordd.forget  origin start                      0: who waits at that node leaves the queue
//	                                                 else: its earlier starts are over
//	coordd.position origin start number command...   resolves the "$" of an XREAD; without a command,
//	                                                 starts the readers with lower numbers
//	coordd.retry   origin start number               runs a waiting XREADGROUP CLAIM again
//
// If late, unwait or heard finds no record of a client, it adds servedSlots to its reply.
// The node then repeats the command elsewhere for the clients of other slots.
const (
	// ForgetName is said of a node: by itself when it starts, or by a leader that
	// has not heard of it.
	ForgetName = logcmd.Forget
)

// enrolled answers coordd.wait when there was nothing. No attempt answers a push.
var enrolled = resp.Reply{Kind: resp.PushKind}

// Groups are the rows that the queue lives by.
func (b *Blocker) Groups() []commands.Group {
	const flags = commands.Write | commands.Internal
	row := func(name string, arity int, summary string, data func(tx *store.Tx, args []string) resp.Reply) commands.Spec {
		return commands.Spec{Name: name, Arity: arity, Flags: flags, Since: "coordd", Summary: summary, Data: data}
	}
	slotStates, keyStates := []commands.SlotState{b.slotState()}, []commands.KeyState{waitersState}
	return []commands.Group{{Name: "blocking", EndWait: b.endWait, SlotStates: slotStates, KeyStates: keyStates, Specs: []commands.Spec{
		row(logcmd.Wait, -5, "Runs a blocking command, or adds its client to the wait queue.", b.wait),
		row(logcmd.Rejoin, -5, "Returns a client to the wait queue.", b.rejoin),
		row(logcmd.Claim, -5, "Confirms that blocked clients are still connected.", b.claim),
		row(logcmd.Late, -4, "Times out blocked clients that have no result.", b.late),
		row(logcmd.Unwait, -4, "Removes clients from the wait queue.", b.unwait),
		row(logcmd.Heard, -4, "Acknowledges the replies to blocked clients.", b.heard),
		row(logcmd.Enter, -4, "Adds a client to the wait queue of a lock.", b.enterInTurn),
		row(ForgetName, 3, "Removes a node's clients from the wait queues.", b.forget),
		{
			Name: logcmd.Position, Arity: -4, Flags: flags | commands.SinceV2, Since: "coordd", Data: b.position,
			Summary: "Resolves the starting position of a blocking XREAD.",
		},
		{
			Name: logcmd.Retry, Arity: 4, Flags: flags | commands.SinceV2, Since: "coordd", Data: b.retry,
			Summary: "Runs the command of a blocked client again.",
		},
		{
			Name: logcmd.Untried, Arity: 2, Flags: commands.Read | commands.Internal | commands.SinceV3, Since: "coordd", Data: untried,
			Summary: "Tells whether a ONCE request is new.",
		},
		{
			Name: logcmd.Probe, Arity: -2, Flags: commands.Read | commands.Internal | commands.SinceV2, Since: "coordd", Data: b.probe,
			Summary: "Reports whether a blocking command would get a result.",
		},
		stateOf,
		b.afterHoldRow(),
	}}}
}

// Wake is the engine's Waker.
func (b *Blocker) Wake(tx *store.Tx, touched []store.Touch) {
	s := newServing(b.table(), tx)
	for _, t := range touched {
		if !t.All {
			s.look(s.at(t.DB, t.Key)...)
			continue
		}
		for _, key := range s.all(t.DB) {
			s.look(s.at(t.DB, key)...)
		}
	}
	s.run()
}

// wait is proposed once: its own answer is not kept.
func (b *Blocker) wait(tx *store.Tx, args []string) resp.Reply {
	s := newServing(b.table(), tx)
	w := newcomer(tx, args)
	if !s.servesKeys(w) {
		return commands.WrongGroup()
	}
	if refusal := s.refuseHeld(w); refusal.IsError() {
		return refusal
	}
	if reply, done := s.supersede(w); done {
		return reply
	}
	qs := queuesOf(s.table, w.db, w.args)
	if len(qs) > 0 && qs[0].class == readClass {
		return s.waitToRead(w)
	}
	if len(qs) > 0 && s.usesEscrow(qs[0]) {
		s.look(qs...) // version 1 may have left data for earlier waiters
		s.run()
		if s.escrows.anyAt(qs, tx.Index()) {
			return s.waitBehindEscrow(w)
		}
	}
	if _, behind := s.source(w.db, w.args); !behind {
		reply, got := s.attempt(w)
		if got || len(qs) == 0 {
			s.recordReply(w, reply)
			return reply
		}
		w.claimed = 0
		if refusal := s.enter(w); refusal.IsError() {
			return refusal
		}
		return enrolled
	}
	// There may yet be something for it at a key where nobody else waits.
	s.enter(w) // refuses nobody: nobody is behind others where turns are strict
	s.self = w.place
	if s.now(w) {
		return s.answer
	}
	return enrolled
}

// rejoin may be proposed several times, so what the client is served at once is
// kept for it as any other reply.
func (b *Blocker) rejoin(tx *store.Tx, args []string) resp.Reply {
	s := newServing(b.table(), tx)
	w := newcomer(tx, args)
	if s.find(w.id) != "" {
		return resp.OK
	}
	if set, restricted := tx.Slots(); restricted && !set.Has(homeSlot(s.table, w.args)) {
		return commands.WrongGroup()
	}
	if s.reenter(w) && !s.now(w) && s.escrows.get(w.place) == nil && canClaim(s.table, tx, w.args) {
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
		w.place = s.behindAll()
	} else if reply = s.enter(w); !reply.IsError() {
		return true
	}
	s.add(w)
	s.tell(w, reply)
	return false
}

// now tells whether a newcomer is served at once. That it is there counts for
// now only: it may go while it waits.
func (s *serving) now(w *waiter) bool {
	s.look(queuesOf(s.table, w.db, w.args)...)
	s.run()
	if s.waiting(w.place) == nil {
		return true
	}
	w.claimed = 0
	s.put(w)
	return false
}

// newcomer is a client that has just said that it is there.
func newcomer(tx *store.Tx, args []string) *waiter {
	return &waiter{id: idOf(args, args[3]), claimed: tx.Index(), db: tx.DB(), args: args[4:]}
}

func (b *Blocker) claim(tx *store.Tx, args []string) resp.Reply {
	s := newServing(b.table(), tx)
	for i := 3; i+1 < len(args); i += 2 {
		w := s.waiting(s.find(idOf(args, args[i])))
		if w == nil {
			continue
		}
		index := parseDecimal(args[i+1])
		if e := s.escrows.get(w.place); e != nil {
			s.confirm(e, index)
			continue
		}
		qs := queuesOf(s.table, w.db, w.args)
		if !slices.ContainsFunc(qs, s.usesEscrow) {
			w.claimed = max(w.claimed, index)
			s.put(w)
		}
		s.look(qs...)
	}
	s.run()
	return resp.OK
}

// undecided answers coordd.late for a client that goes on waiting.
var undecided = resp.Simple("WAIT")

// late answers for each client the reply that it was served, or null, which says
// that there was nothing for it. As long as one of its keys holds something that is
// kept for who came earlier, neither would be true: it goes on waiting, and so
// does who was taken out of the queue and is about to enroll again.
func (b *Blocker) late(tx *store.Tx, args []string) resp.Reply {
	s := newServing(b.table(), tx)
	return s.outcomes(args, func(w *waiter) resp.Reply {
		if w == nil {
			return undecided
		}
		if _, kept := s.source(w.db, w.args); kept || s.mayInherit(w) {
			return undecided
		}
		s.recordTimeout(w)
		s.end(w)
		return resp.Null
	})
}

// unwait reverts the commands of clients and answers null for each, or the reply if
// its command cannot be reverted.
func (b *Blocker) unwait(tx *store.Tx, args []string) resp.Reply {
	s := newServing(b.table(), tx)
	ids := map[string]waiterID{}
	for _, n := range args[3:] {
		id := idOf(args, n)
		ids[s.find(id)] = id
	}
	places := slices.Sorted(maps.Keys(ids))
	s.revoke(places)
	for _, place := range slices.Backward(places) {
		s.takeBack(ids[place], place)
	}
	return s.outcomes(args, func(w *waiter) resp.Reply {
		if w != nil {
			s.end(w)
		}
		return resp.Null
	})
}

// outcomes answers for each client the reply that it was served, or what waiting
// makes of one that was not: of nil, if it is not known. The reply is kept even so:
// this answer may get lost on its way as any other.
func (s *serving) outcomes(args []string, waiting func(w *waiter) resp.Reply) resp.Reply {
	outcomes := make([]resp.Reply, 0, len(args)-3)
	missing := false
	for _, n := range args[3:] {
		place := s.find(idOf(args, n))
		missing = missing || place == ""
		if wire, ok := s.served(place); ok {
			outcomes = append(outcomes, resp.Bulk(wire))
		} else {
			outcomes = append(outcomes, waiting(s.waiting(place)))
		}
	}
	s.run()
	if _, restricted := s.root.Slots(); restricted && missing {
		outcomes = append(outcomes, servedSlots(s.root))
	}
	return resp.Array(outcomes...)
}

func (b *Blocker) heard(tx *store.Tx, args []string) resp.Reply {
	s := newServing(b.table(), tx)
	missing := false
	for _, n := range args[3:] {
		id := idOf(args, n)
		place := s.find(id)
		missing = missing || place == ""
		if _, ok := s.served(place); ok {
			s.drop(id, place)
		}
	}
	if missing {
		return servedSlots(tx)
	}
	return resp.OK
}

// forget keeps the replies of a node that is only silent: it may come back and
// ask for them.
func (b *Blocker) forget(tx *store.Tx, args []string) resp.Reply {
	s := newServing(b.table(), tx)
	origin, start := args[1], parseDecimal(args[2])
	before := start
	if start == 0 {
		before = math.MaxUint64
	}
	clients := members(s.of(origin), before)
	places := make([]string, len(clients))
	for i, member := range clients {
		places[i] = member[16:]
	}
	s.revoke(places)
	for _, member := range clients {
		id, place := waiterID{origin, parseNumber(member), parseNumber(member[8:])}, member[16:]
		w := s.waiting(place)
		if w != nil {
			s.leave(w)
		}
		if w != nil || start != 0 {
			s.drop(id, place)
		}
	}
	s.run()
	if start == 0 {
		tx.Emit(absent{origin})
	}
	return resp.OK
}

// members are the members of a node's set that are of starts before one.
func members(z *store.ZSet, before uint64) []string {
	var found []string
	z.Range(0, z.SeekLex(number(before), false), func(m string, _ float64) bool {
		found = append(found, m)
		return true
	})
	return found
}

// idOf is the name of a client in a command that begins with origin and start.
func idOf(args []string, number string) waiterID {
	return waiterID{args[1], parseDecimal(args[2]), parseDecimal(number)}
}

// parseReply reads a reply that a serving has kept.
func parseReply(wire string) resp.Reply {
	reply, _, err := resp.Parse([]byte(wire))
	if err != nil {
		panic("block: a kept reply does not parse: " + err.Error())
	}
	return reply
}
