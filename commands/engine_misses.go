package commands

import "coordd/resp"

// OnMiss sets the callback for the keymiss events of views. It must be called before
// the first View. f may be called concurrently, and the events may alias the
// command's arguments.
func (e *Engine) OnMiss(f func(missed []any)) { e.missed = f }

// viewWithMisses is View with keymiss events enabled.
func (e *Engine) viewWithMisses(wanted EventClass, now int64, seed uint64, db int, spec *Spec, args []string) resp.Reply {
	reply, missed := func() (resp.Reply, []any) {
		e.mu.RLock()
		defer e.mu.RUnlock()
		tx := e.beginView(now, seed, db)
		tx.Want(uint32(wanted))
		reply := viewIfServed(tx, spec, args)
		return reply, tx.Emitted()
	}()
	if len(missed) > 0 && e.missed != nil {
		e.missed(missed)
	}
	return reply
}
