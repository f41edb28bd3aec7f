package commands

import (
	"coordd/commands/core"
	"coordd/resp"
)

// TryLock takes the engine's lock for RunNoOp. It reports false, without waiting, while an entry is being
// applied, and until one from log time since has been. Unlock must follow in any case.
func (v *Views) TryLock(since int64) bool {
	if !v.engine.mu.TryRLock() {
		return false
	}
	v.tx = v.engine.beginView(v.now, 0, v.db)
	return v.engine.store.Time() >= since
}

// RunNoOp answers a write that changes nothing (Spec.NoOp), and has no effects. It reports false if the write needs
// the log. So does one that meets a deadline up to the time of the views, since it would expire something.
func (v *Views) RunNoOp(spec *core.Spec, args []string) (reply resp.Reply, ok bool) {
	v.lock(0)
	tx := v.tx
	if spec.NoOp == nil || refuseView(tx, spec, args).IsError() {
		return reply, false
	}
	tx.DeadlineCheck().Begin(v.now)
	reply, ok = spec.NoOp(tx, args)
	return reply, !tx.DeadlineCheck().TakeOverdue() && ok
}

// TouchNoOp counts a write that RunNoOp has answered as a use of its keys. seed decides whether that raises an LFU counter.
func (v *Views) TouchNoOp(seed uint64, spec *core.Spec, args []string) {
	v.lock(seed)
	core.NoteWrites(spec, v.tx, args, v.tx.Changes())
}
