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

func (e *Engine) featureVersion() int { return int(e.version.Load()) }
