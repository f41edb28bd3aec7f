package block

import (
	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// The effects of the queue.

// ready asks clients whether they are still there.
type ready struct{ ids []waiterID }

// served is the reply for a client that waited.
type served struct {
	id   waiterID
	wire string
}

// absent says that a node's clients were taken out of the queue, because it
// has not been heard of.
type absent struct{ origin string }

// serving looks at queues in which something may have changed. It lives within
// one command, and everything it does is the same on every node.
type serving struct {
	table *commands.Table
	root  *store.Tx
	places
	queues
	escrows escrows

	recreated []keyRef         // by an undo, in order
	deadlines map[keyRef]int64 // that they get back

	work []queue
	due  map[queue]bool // what is in work

	self   string // the place of the client whose command this is, or ""
	answer resp.Reply
}

func newServing(table *commands.Table, root *store.Tx) *serving {
	hidden := root.On(store.Waiting)
	return &serving{table: table, root: root, places: places{hidden}, queues: queues{hidden}, escrows: escrows{hidden}, due: map[queue]bool{}}
}

func (s *serving) look(qs ...queue) {
	for _, q := range qs {
		if !s.due[q] {
			s.due[q] = true
			s.work = append(s.work, q)
		}
	}
}

func (s *serving) run() {
	for len(s.work) > 0 {
		q := s.work[0]
		s.work = s.work[1:]
		delete(s.due, q)
		s.settle(q)
		s.look(s.takeLater(q)...)
	}
	s.restoreDeadlines()
}

// settle serves a queue from its head.
func (s *serving) settle(q queue) {
	switch {
	case q.class == lockClass:
		s.settleInTurn(q)
	case q.class == readClass:
		s.settleReaders(q)
	case s.usesEscrow(q):
		s.settleWithEscrow(q)
	default:
		s.settleClaimed(q)
	}
}

// settleInTurn serves the first of a queue of strict turns, unless its attempt
// yields nothing. Nobody is asked: see commands.Turns.
func (s *serving) settleInTurn(q queue) {
	place := s.first(q)
	if place == "" {
		return
	}
	w := s.waiting(place)
	if reply, got := s.attempt(w); got {
		s.serve(w, reply) // which has the queue looked at again
	}
}

// attempt runs a client's command; got is false when there is nothing for it.
func (s *serving) attempt(w *waiter) (reply resp.Reply, got bool) {
	if reply, done := s.recorded(w); done {
		return reply, true
	}
	shared := s.root.Account().Steps > 0
	reply = s.table.Run(s.root.On(w.db), withoutOnce(w.args))
	if s.root.Done(); commands.IsWrongGroup(reply) && s.lookAfterHold(w) {
		return resp.Null, false
	}
	if shared && commands.ExceededRequestLimit(reply) { // the waiters of an entry share the limits, so it may fit in the next
		return commands.WrongGroup(), true
	}
	return reply, !isNothing(reply)
}

// isNothing tells whether an attempt has found nothing.
func isNothing(r resp.Reply) bool { return r.Kind == resp.NullKind || r.Kind == resp.NullArrayKind }

// turns are those of a client's command, if it has any, and the command for them.
func (s *serving) turns(w *waiter) (t commands.Turns, args []string, inTurn bool) {
	args = commands.DecodeRequest(w.args).Leased
	t, inTurn = commands.TurnsOf(s.table.Lookup(args[0]))
	return t, args, inTurn
}

// enter gives a client its place in its queues, unless its command refuses that.
func (s *serving) enter(w *waiter) (refusal resp.Reply) {
	w.place = s.behindAll()
	if _, args, inTurn := s.turns(w); inTurn {
		request := commands.Request{User: commands.DecodeRequest(w.args).User, Command: append([]string{logcmd.Enter, w.place}, args...)}.Encode()
		taken := s.table.Lookup(request[0]).Data(s.root.On(w.db), request)
		if taken.IsError() {
			return taken
		}
		w.place = taken.Str
	}
	s.add(w)
	for _, q := range queuesOf(s.table, w.db, w.args) {
		s.push(q, w.place)
	}
	return resp.Reply{}
}

func (b *Blocker) enterInTurn(tx *store.Tx, args []string) resp.Reply {
	t, _ := commands.TurnsOf(b.table().Lookup(args[2]))
	taken, refusal := t.Enter(tx, args[2:], args[1])
	if refusal.IsError() {
		return refusal
	}
	return resp.Bulk(taken)
}

// leave takes a client out of its queues, and has those behind it looked at.
func (s *serving) leave(w *waiter) {
	if t, args, inTurn := s.turns(w); inTurn {
		t.Leave(s.root.On(w.db), args)
	}
	for _, q := range queuesOf(s.table, w.db, w.args) {
		s.remove(q, w.place)
		s.look(q)
	}
}

// end has a client wait no more.
func (s *serving) end(w *waiter) {
	s.leave(w)
	s.drop(w.id, w.place)
}

// serve gives a client its reply.
func (s *serving) serve(w *waiter, reply resp.Reply) {
	s.leave(w)
	if s.recordReply(w, reply); w.place == s.self {
		s.answer = reply
		s.drop(w.id, w.place)
		return
	}
	s.tell(w, reply)
}

// tell has a client's node told its reply, which is kept until it has it.
func (s *serving) tell(w *waiter, reply resp.Reply) {
	s.tellWire(w, string(reply.Append(nil, resp.Wire)))
}

func (s *serving) tellWire(w *waiter, wire string) {
	s.keep(w.place, homeSlot(s.table, w.args), wire)
	s.root.Emit(served{w.id, wire})
}
