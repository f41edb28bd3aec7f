package commands

import (
	"iter"

	"coordd/commands/internal/core"
	"coordd/resp"
	"coordd/store"
)

// SeemNoOps reports whether all calls would change nothing in this replica (Spec.NoOp) at log time now. It
// has no effects and never waits. It reports false during an entry, and until one from log time since has been applied.
func (e *Engine) SeemNoOps(since, now int64, calls iter.Seq2[*Spec, Call]) bool {
	if !e.mu.TryRLock() {
		return false
	}
	defer e.mu.RUnlock()
	tx := e.store.View(now)
	defer tx.Release()
	for spec, c := range calls {
		if _, ok := tryNoOp(tx.On(c.DB), now, spec, c.Args); !ok {
			return false
		}
	}
	return e.store.Time() >= since
}

// RunNoOp answers a write that changes nothing, and counts it as a use of its keys if touch is set. It reports
// false if the write needs the log. The time of the views must be from a read index.
func (v *Views) RunNoOp(spec *Spec, args []string, touch bool) (reply resp.Reply, ok bool) {
	v.lock(0)
	if reply, ok = tryNoOp(v.tx, v.now, spec, args); ok && touch {
		core.NoteWrites(spec, v.tx, args, v.tx.Changes())
		v.tx.TakeOverdue() // the reply does not depend on all of those keys
	}
	return reply, ok
}

// tryNoOp leaves a call to the log if it meets a deadline up to now, since the entry would expire something.
func tryNoOp(tx *store.Tx, now int64, spec *Spec, args []string) (reply resp.Reply, ok bool) {
	if spec.NoOp == nil || refuseView(tx, spec, args).IsError() {
		return reply, false
	}
	tx.CheckDeadlines(now)
	reply, ok = spec.NoOp(tx, args)
	return reply, !tx.TakeOverdue() && ok
}
