package commands

import (
	"cmp"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/fence"
	"coordd/commands/internal/coordination/lock"
	"coordd/commands/internal/coordination/queue"
	"coordd/commands/internal/datatype/streams"
	"coordd/resp"
	"coordd/store"
)

// WaitersState names the KeyState of a key on which clients are blocked.
const WaitersState = "waiters"

// KeyStates returns the hooks of all features. The caller must not change the slice.
func (t *Table) KeyStates() []core.KeyState { return t.keyStates }

func keyStatesOf(groups []core.Group) []core.KeyState {
	all := []core.KeyState{fence.KeyState, lock.KeyState, queue.KeyState, streams.LimitsState, core.LimitsState}
	for _, g := range groups {
		all = append(all, g.KeyStates...)
	}
	return all
}

// Lend is store.Store.Lend.
func (e *Engine) Lend(db int, key string, version uint64) (store.Loan, bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	return e.store.Lend(db, key, version)
}

// ScratchRun is a command for RunScratch.
type ScratchRun struct {
	Now    int64 // wall time (ms)
	AsOf   int64 // unless 0, nothing expires whose deadline is later
	Seed   uint64
	Budget int  // bytes
	Events bool // emit keyspace events
	Call
}

const everyEvent = ^core.EventClass(0)

// RunScratch calls load to fill a Scratch, and runs a command in it. It returns the effects
// with the keyspace events, and a transaction for reading the result.
func (t *Table) RunScratch(s *store.Scratch, r ScratchRun, load func(tx *store.Tx)) (resp.Reply, Effects, *store.Tx) {
	e := NewEngine(t, s.Store)
	tx := s.Begin(1, cmp.Or(r.AsOf, r.Now))
	tx.Clocks().SetNow(r.Now)
	load(tx)
	tx.Done()
	s.Mark()
	if r.Events {
		e.Listen(everyEvent)
	}
	e.listen()
	return t.runInScratch(s.Begin(2, 0), r)
}

// ContinueScratch runs a further command after RunScratch.
func (t *Table) ContinueScratch(s *store.Scratch, r ScratchRun) (resp.Reply, Effects, *store.Tx) {
	return t.runInScratch(s.Next(), r)
}

func (t *Table) runInScratch(tx *store.Tx, r ScratchRun) (resp.Reply, Effects, *store.Tx) {
	tx.Seed(r.Seed)
	tx.Cost().Budget = r.Budget
	tx.Clocks().SetNow(r.Now)
	reply := t.Run(tx.On(r.DB), r.Args)
	tx.Done()
	return reply, Effects{Touched: tx.Touched(), Emitted: core.ExpiryEvents(tx.Emitted(), everyEvent)}, tx
}
