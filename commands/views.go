package commands

import (
	"coordd/resp"
	"coordd/store"
)

// Views runs the reads of one pipeline. Adjacent fast ones share one acquisition of the engine's lock,
// so the caller must call Unlock after a few of them, and before it does anything else with the engine.
type Views struct {
	engine *Engine
	now    int64
	db     int
	tx     *store.Tx // nil unless the lock is held
}

// Views returns Views at a log time, on a database.
func (e *Engine) Views(now int64, db int) Views { return Views{engine: e, now: now, db: db} }

// Run is Engine.ViewInTurn.
func (v *Views) Run(seed uint64, spec *Spec, args []string) resp.Reply {
	e := v.engine
	if spec.Flags&(Fast|Write) != Fast || spec.Data == nil || EventClass(e.wanted.Load())&MissEvents != 0 {
		v.Unlock()
		return e.ViewInTurn(v.now, seed, v.db, spec, args)
	}
	if v.tx == nil {
		e.mu.RLock()
		v.tx = e.beginView(v.now, seed, v.db)
	} else {
		v.tx.Seed(seed)
		*v.tx.Cost() = store.Cost{Budget: v.tx.Cost().Budget}
	}
	return viewIfServed(v.tx, spec, args)
}

// Unlock lets apply continue. It may be called at any time, and Run may follow.
func (v *Views) Unlock() {
	if v.tx != nil {
		v.tx.Release()
		v.tx = nil
		v.engine.mu.RUnlock()
	}
}
