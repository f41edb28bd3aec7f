package commands

import "coordd/store"

// beginEntry runs the groups' BeginEntry hooks.
func (t *Table) beginEntry(root *store.Tx) {
	for _, f := range t.beginHooks {
		f(root)
	}
}

// commitChanges ends an atomic step: a command, transaction or script with the waiters that it
// served, or what expired at the start of an entry.
func (t *Table) commitChanges(root *store.Tx) {
	if root.HasChanges() && t.commitHook != nil {
		t.commitHook(root)
	}
}

func (t *Table) addHooks(g Group) {
	if g.BeginEntry != nil {
		t.beginHooks = append(t.beginHooks, g.BeginEntry)
	}
	if g.CommitChanges != nil {
		t.commitHook = g.CommitChanges
	}
	if g.EndWait != nil {
		t.endWait = g.EndWait
	}
}

// OnCommand makes Apply call begin before it runs cmds[i] of an entry. Call it before the first Apply.
func (e *Engine) OnCommand(begin func(index uint64, i int)) { e.onCommand = begin }
