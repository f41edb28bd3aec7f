package commands

import (
	"coordd/resp"
	"coordd/store"
)

// SetFeatureVersion sets the feature version under which later entries are applied.
func (e *Engine) SetFeatureVersion(v int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.store.SetFeatureVersion(v)
	e.storeChanged()
}

// ResolveAt is Resolve for code that runs in apply: a command that is newer than the
// feature version of tx is unknown, as it is to an older node.
func (t *Table) ResolveAt(tx *store.Tx, args []string) (*Spec, resp.Reply) {
	return t.resolvePublic(args, tx.FeatureVersion())
}

// ScanPosition is store.PositionOf at the engine's feature version.
func (e *Engine) ScanPosition(cursor uint64) uint64 {
	return store.PositionOf(cursor, e.featureVersion())
}

// ScanCursor is store.CursorOf at the engine's feature version.
func (e *Engine) ScanCursor(position uint64) uint64 {
	return store.CursorOf(position, e.featureVersion())
}

func (e *Engine) featureVersion() int { return int(e.version.Load()) }
