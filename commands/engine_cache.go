package commands

import (
	"coordd/commands/internal/coordination/queue"
	"coordd/resp"
	"coordd/store"
)

// Inspect calls f with a view of the store at log time now. Apply waits meanwhile.
func (e *Engine) Inspect(now int64, f func(tx *store.Tx)) {
	e.mu.RLock()
	defer e.mu.RUnlock()
	tx := e.store.View(now)
	f(tx)
	tx.Release()
}

// Track is store.Store.Track.
func (e *Engine) Track(t store.Tracking) { e.store.Track(t) }

// CacheStats is store.Store.CacheStats.
func (e *Engine) CacheStats() store.CacheStats { return e.store.CacheStats() }

// QueueInUse reports whether a list is a queue that RESERVE or SCHEDULE uses, or its dead-letter list.
func QueueInUse(tx *store.Tx, list string) bool { return queue.InUse(tx, list) }

// TransactionCalls returns the queued commands of an encoded Transaction.
func TransactionCalls(args []string) []Call {
	t, _ := parseTransaction(args[1:])
	return t.Calls
}

// WithoutTouch returns a read command for Engine.View that leaves key usage alone.
func WithoutTouch(spec *Spec) *Spec {
	return &Spec{Name: spec.Name, Flags: spec.Flags | Internal, Traits: spec.Traits, Data: func(tx *store.Tx, args []string) resp.Reply {
		tx.SetNoTouch(true)
		return viewIfServed(tx, spec, args)
	}}
}
