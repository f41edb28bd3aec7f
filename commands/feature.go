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
}

// FeatureVersion returns the feature version that introduced the command.
func (s *Spec) FeatureVersion() int {
	if s.Flags&SinceV2 != 0 {
		return store.FeatureV2
	}
	return store.FeatureV1
}

// ResolveAt is Resolve for code that runs in apply: a command that is newer than the
// feature version of tx is unknown, as it is to an older node.
func (t *Table) ResolveAt(tx *store.Tx, args []string) (*Spec, resp.Reply) {
	return t.resolvePublic(args, tx.FeatureVersion())
}
