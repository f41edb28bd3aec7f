package block

import (
	"coordd/commands"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// A command that was sent with ONCE has at most one waiter, that of its latest attempt. Its reply
// is recorded when it leaves escrow, and cannot be reverted from then on, since a repeat may have
// read it. A timeout is recorded too, or a late attempt could take data that no client waits for. Errors are not.

// oncePrefix, in store.Waiting, is followed by commands.LoggedOnce.ID and holds the place of its waiter.
const oncePrefix = "n"

// ErrSuperseded is the reply to an attempt that a later one has replaced.
var ErrSuperseded = resp.Error("TRYAGAIN another attempt at this ONCE request is waiting in its place")

func (w *waiter) once() (r commands.LoggedOnce, ok bool) {
	if text := commands.DecodeRequest(w.args).Once; text != "" {
		return commands.DecodeOnce(text), true
	}
	return r, false
}

// endWait implements core.Group.EndWait.
func (h *Handlers) endWait(tx *store.Tx, id string) {
	newServing(h.table(), tx).endWait(id)
	tx.Done()
}

// endWait removes the waiter of an earlier attempt. What it has in escrow becomes the record.
func (s *serving) endWait(id string) {
	place, ok, _ := s.places.tx.Get(oncePrefix + id)
	if !ok {
		return
	}
	if e := s.escrows.get(place); e != nil {
		s.release(e)
	} else {
		s.serve(s.waiting(place), ErrSuperseded)
	}
	s.run()
}

// supersede prepares a new waiter, and returns its reply if it must not wait.
func (s *serving) supersede(w *waiter) (reply resp.Reply, done bool) {
	r, ok := w.once()
	if !ok {
		return reply, false
	}
	s.endWait(r.ID())
	if reply, done = r.Begin(s.root); !done {
		r.Acknowledge(s.root)
	}
	s.root.Done()
	return reply, done
}

// recorded returns the reply of a waiter whose command must not run.
func (s *serving) recorded(w *waiter) (reply resp.Reply, done bool) {
	if r, ok := w.once(); ok {
		return r.Begin(s.root)
	}
	return reply, false
}

// recordReply makes a waiter's reply final.
func (s *serving) recordReply(w *waiter, reply resp.Reply) {
	if r, ok := w.once(); ok && !reply.IsError() {
		r.Record(s.root, reply)
		dropUndo(s.root, w.place)
	}
}

// recordTimeout records that a waiter has timed out.
func (s *serving) recordTimeout(w *waiter) {
	if r := commands.DecodeRequest(w.args); r.Once != "" {
		s.recordReply(w, TimeoutReply(s.table, s.table.Lookup(r.Leased[0]), r.Leased))
	}
}

// withoutOnce returns the command of a waiter for an attempt, which records nothing.
func withoutOnce(args []string) []string {
	r := commands.DecodeRequest(args)
	if r.Once == "" {
		return args
	}
	r.Once = ""
	return r.Encode()
}

// Untried returns the read that tells whether a commands.Request.Once may run, and no other attempt at it is
// under way. Its reply is a boolean.
func Untried(request string) []string { return []string{logcmd.Untried, request} }

func untried(tx *store.Tx, args []string) resp.Reply {
	r := commands.DecodeOnce(args[1])
	served, restricted := tx.Slots().Served()
	_, waits, _ := tx.On(store.Waiting).Get(oncePrefix + r.ID())
	isHome := !restricted || served.Has(r.Slot)
	return resp.Bool(isHome && !waits && !tx.Holds().Has(r.ID()) && r.IsNew(tx))
}
