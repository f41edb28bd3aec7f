package commands

import "coordd/store"

// Watcher sees the state between the commands of an entry, which View cannot show.
// It is local to a node and cannot change the state. Its methods run during Apply and
// must neither block nor call the Engine.
type Watcher interface {
	// Watching reports whether Changed needs to be called.
	Watching() bool
	// Changed is called after a command, transaction or script has touched keys.
	// emitted holds the effects of the entry so far. view is read-only.
	Changed(view *store.Tx, touched []store.Touch, emitted []any)
}

// SetWatcher sets the one watcher. It may be called at any time.
func (e *Engine) SetWatcher(w Watcher) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.watcher = w
}

func (e *Engine) notifyWatcher(root *store.Tx, touched []store.Touch) {
	if e.watcher == nil || e.journal.Replaying() || !e.watcher.Watching() {
		return
	}
	view := e.store.View(0)
	e.watcher.Changed(view, touched, root.Emitted())
	view.Release()
}
