package block

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// serving serves the queues in which something may have changed. It lives for one command.
type serving struct {
	table *commands.Table
	root  *store.Tx
	places
	queues
	escrows escrows

	recreated []store.DBKey         // by an undo, in order
	deadlines map[store.DBKey]int64 // that they get back

	work      []Queue
	scheduled map[Queue]bool // the queues in work

	self   string     // the place of the client whose command this is, or ""
	answer resp.Reply // for that client, if it is served at once
}

func newServing(table *commands.Table, root *store.Tx) *serving {
	hidden := root.On(store.Waiting)
	return &serving{table: table, root: root, places: places{hidden}, queues: queues{hidden}, escrows: escrows{hidden}, scheduled: map[Queue]bool{}}
}

// schedule makes run serve queues.
func (s *serving) schedule(qs ...Queue) {
	for _, q := range qs {
		if !s.scheduled[q] {
			s.scheduled[q] = true
			s.work = append(s.work, q)
		}
	}
}

func (s *serving) run() {
	for len(s.work) > 0 {
		q := s.work[0]
		s.work = s.work[1:]
		delete(s.scheduled, q)
		s.settle(q)
		s.schedule(s.takeFollowers(q)...)
	}
	s.restoreDeadlines()
}

// settle serves a queue from its head.
func (s *serving) settle(q Queue) {
	switch {
	case q.Class == lockClass:
		s.settleInTurn(q)
	case q.Class == readClass:
		s.settleReaders(q)
	case s.usesEscrow(q):
		s.settleWithEscrow(q)
	default:
		s.settleClaimed(q)
	}
}

// settleInTurn serves the first waiter of a lock if its attempt succeeds. It needs no claim; see commands.Turns.
func (s *serving) settleInTurn(q Queue) {
	place := s.first(q)
	if place == "" {
		return
	}
	w := s.waiting(place)
	if reply, got := s.attempt(w); got {
		s.serve(w, reply) // which schedules the queue again
	}
}

// attempt runs a client's command; got is false when there is nothing for it.
func (s *serving) attempt(w *waiter) (reply resp.Reply, got bool) {
	if reply, done := s.recorded(w); done {
		return reply, true
	}
	shared := s.root.Account().Steps > 0
	reply = s.table.Run(s.root.On(w.db), withoutOnce(w.args))
	s.root.Done()
	if commands.IsWrongGroup(reply) && s.scheduleAfterHold(w) {
		return resp.Null, false
	}
	if shared && core.IsLimitError(reply) { // the waiters of an entry share the limits, so it may fit in the next
		return commands.WrongGroup(), true
	}
	return reply, !IsEmpty(reply)
}

// IsEmpty reports whether an attempt has found nothing.
func IsEmpty(r resp.Reply) bool { return r.Kind == resp.NullKind || r.Kind == resp.NullArrayKind }

// turns returns the commands.Turns of a waiter, if it has any, and its command without wrappers.
func (s *serving) turns(w *waiter) (t commands.Turns, args []string, inTurn bool) {
	args = commands.DecodeRequest(w.args).Leased
	t, inTurn = commands.TurnsOf(s.table.Lookup(args[0]))
	return t, args, inTurn
}

// enter gives a client its place in its queues, unless its command refuses that.
func (s *serving) enter(w *waiter) (refusal resp.Reply) {
	w.place = s.nextPlace()
	if _, args, inTurn := s.turns(w); inTurn {
		enter := append([]string{logcmd.Enter, w.place}, args...)
		request := commands.Request{User: commands.DecodeRequest(w.args).User, Command: enter}.Encode()
		taken := s.table.Lookup(request[0]).Data(s.root.On(w.db), request)
		if taken.IsError() {
			return taken
		}
		w.place = taken.Str
	}
	s.add(w)
	for _, q := range QueuesOf(s.table, w.db, w.args) {
		s.push(q, w.place)
	}
	return resp.Reply{}
}

// enterInTurn is commands.Turns.Enter as a command, so that it can run under a user's rules.
func (h *Handlers) enterInTurn(tx *store.Tx, args []string) resp.Reply {
	t, _ := commands.TurnsOf(h.table().Lookup(args[2]))
	taken, refusal := t.Enter(tx, args[2:], args[1])
	if refusal.IsError() {
		return refusal
	}
	return resp.Bulk(taken)
}

// leave takes a client out of its queues, and schedules them.
func (s *serving) leave(w *waiter) {
	if t, args, inTurn := s.turns(w); inTurn {
		t.Leave(s.root.On(w.db), args)
	}
	for _, q := range QueuesOf(s.table, w.db, w.args) {
		s.remove(q, w.place)
		s.schedule(q)
	}
}

// dismiss removes a client without a reply.
func (s *serving) dismiss(w *waiter) {
	s.leave(w)
	s.drop(w.id, w.place)
}

// serve gives a client its reply.
func (s *serving) serve(w *waiter, reply resp.Reply) {
	s.leave(w)
	s.recordReply(w, reply)
	if w.place == s.self {
		s.answer = reply
		s.drop(w.id, w.place)
		return
	}
	s.deliver(w, reply)
}

// deliver sends a reply to the client's node, and keeps it until that has acknowledged it.
func (s *serving) deliver(w *waiter, reply resp.Reply) {
	s.deliverWire(w, string(reply.Append(nil, resp.Wire)))
}

func (s *serving) deliverWire(w *waiter, wire string) {
	s.keep(w.place, HomeSlot(s.table, w.args), wire)
	s.root.Emit(Served{w.id, wire})
}
