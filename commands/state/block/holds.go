package block

import (
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// No client is served from a held key or into one, and nothing is put back. Both are deferred to the end
// of the hold, as the steps of logcmd.AfterHold.
const (
	scheduleStep = "look" // key
	undoStep     = "undo" // record

	endPermitStep = "end-permit" // record of the key and the permit
)

func (h *Handlers) afterHold(tx *store.Tx, args []string) resp.Reply {
	s := newServing(h.table(), tx)
	switch args[1] {
	case undoStep:
		db, u := resolveUndo(tx, args[2])
		if !s.revert(db, "", u) {
			u.endPermits(tx)
		}
	case endPermitStep:
		f := parseRecord(args[2])
		endPermit(tx, f[0], f[1])
	default:
		s.schedule(s.at(tx.DB(), args[2])...)
	}
	s.run()
	return resp.OK
}

// refuseHeld is commands.RefuseHeld for a client's first attempt.
func (s *serving) refuseHeld(w *waiter) resp.Reply {
	args := commands.DecodeRequest(w.args).Leased
	if spec := s.table.Lookup(args[0]); spec != nil {
		return commands.RefuseHeld(s.root.On(w.db), spec, args)
	}
	return resp.Reply{}
}

// scheduleAfterHold reports whether a key of a waiter is held, and if so schedules its queues for later. Up to
// feature version 8 a hold on the whole keyspace does not count, and so the waiter loses its place.
func (s *serving) scheduleAfterHold(w *waiter) bool {
	tx, args := s.root.On(w.db), commands.DecodeRequest(w.args).Leased
	for i := range s.table.Lookup(args[0]).Keys.In(args) {
		if tx.Holds().Has(args[i]) {
			for _, q := range QueuesOf(s.table, w.db, w.args) {
				commands.DeferOnce(tx, args[i], []string{logcmd.AfterHold, scheduleStep, q.Key})
			}
			return true
		}
	}
	if tx.FeatureVersion() < features.V9 || !tx.KeyspaceHold().Blocks(false) {
		return false
	}
	for _, q := range QueuesOf(s.table, w.db, w.args) {
		commands.DeferOnceToKeyspace(tx, []string{logcmd.AfterHold, scheduleStep, q.Key})
	}
	return true
}

// deferUndo reports whether a key of an undo is held or expiry is stopped, and if so applies it later. If
// later writes have made it impossible by then, the elements stay taken, as after a disconnect in Redis.
func deferUndo(tx *store.Tx, u *undo) bool {
	at := slices.IndexFunc(u.keys, tx.Holds().Has)
	if at < 0 && !tx.ExpiryStop().Active() {
		return false
	}
	if step := []string{logcmd.AfterHold, undoStep, u.encode()}; !commands.DeferIfStopped(tx, step) {
		commands.Defer(tx, u.keys[at], step)
	}
	return true
}

// waitersState tells a transaction that a write to the key may serve blocked clients.
var waitersState = core.KeyState{
	Name: commands.WaitersState, Kind: store.NeedsKey,
	Export: func(tx *store.Tx, key string) string {
		waiting := tx.On(store.Waiting)
		if tx.FeatureVersion() < features.V4 || waiting.Len() == 0 {
			return ""
		}
		if len(queues{waiting}.at(tx.DB(), key)) == 0 {
			return ""
		}
		return "1"
	},
	Import: func(*store.Tx, string, string) {},
}
