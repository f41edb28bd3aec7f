package commands

import (
	"coordd/commands/internal/core"
	"coordd/resp"
)

// TryLock takes the engine's lock for SeemsNoOp. It reports false, without waiting, while an entry is being
// applied, and until one from log time since has been. Unlock must follow in any case.
func (v *Views) TryLock(since int64) bool {
	if !v.engine.mu.TryRLock() {
		return false
	}
	v.tx = v.engine.beginView(v.now, 0, v.db)
	return v.engine.store.Time() >= since
}

// SeemsNoOp reports whether a write would change nothing in this replica (Spec.NoOp). It has no effects.
func (v *Views) SeemsNoOp(spec *Spec, args []string) bool {
	_, ok := v.RunNoOp(spec, args, false)
	return ok
}

// RunNoOp answers a write that changes nothing, and counts it as a use of its keys if touch is set. It reports false
// if the write needs the log. So does one that meets a deadline up to the time of the views, since it would expire something.
func (v *Views) RunNoOp(spec *Spec, args []string, touch bool) (reply resp.Reply, ok bool) {
	v.lock(0)
	tx := v.tx
	if spec.NoOp == nil || refuseView(tx, spec, args).IsError() {
		return reply, false
	}
	tx.CheckDeadlines(v.now)
	reply, ok = spec.NoOp(tx, args)
	if ok = !tx.TakeOverdue() && ok; ok && touch {
		core.NoteWrites(spec, tx, args, tx.Changes())
	}
	return reply, ok
}
