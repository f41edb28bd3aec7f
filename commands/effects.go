package commands

import (
	"coordd/commands/core"
	"coordd/commands/internal/coordination/fence"
	"coordd/store"
)

// Effects are what an entry of the log has done beside its replies: what
// blocked clients, pub/sub, keyspace notifications and client-side caching live
// on. It is valid until the Outlet returns.
type Effects struct {
	Index   uint64
	Now     int64         // log time (ms)
	Touched []store.Touch // the keys changed, in order; one may stand there several times
	Emitted []any         // Event, Message, and what features have their handlers emit, in order

	// Restored says that the whole state was replaced by a snapshot's: anything
	// may have happened, and the rest is empty.
	Restored bool
}

// Outlet takes the effects of each entry, in the order of the log, before the
// entry's replies are on their way. It runs on the goroutine that applies the
// log, for every group on one of its own, so any wait holds up that group.
type Outlet func(*Effects)

// Observe sets the one outlet. It must be called before the first entry.
func (e *Engine) Observe(o Outlet) { e.outlet = o }

// Settle returns when the Outlet has had the effects of all that a View before
// can have seen.
func (e *Engine) Settle() { e.handing.Wait() }

// Listen says which events somebody wants from now on. Safe for many
// goroutines.
func (e *Engine) Listen(classes core.EventClass) { e.wanted.Store(uint32(classes)) }

// listen passes on what Listen was told, for the entry that begins.
func (e *Engine) listen() {
	wanted := core.EventClass(e.wanted.Load())
	if wanted&core.NewKeyEvents == 0 {
		e.store.Listen(uint32(wanted), nil)
		return
	}
	e.store.Listen(uint32(wanted), func(db int, key string) any {
		return core.Event{Class: core.NewKeyEvents, Name: "new", DB: db, Key: key}
	})
}

// Waker serves clients that wait for keys. It runs as a part of applying, after
// a command (or a transaction, or a script as a whole) has touched keys while
// store.Waiting is not empty, so it must do the same on every node. What it
// touches itself it is told in another call.
type Waker func(tx *store.Tx, touched []store.Touch)

// Wake sets the one waker. It must be called before the first entry.
func (e *Engine) Wake(w Waker) { e.waker = w }

// wake tells of the keys touched since the first from of them were told, and
// returns how many are told now. It ends an atomic step.
func (e *Engine) wake(root *store.Tx, from int) int {
	for from < len(root.Touched()) {
		touched := root.Touched()[from:]
		from += len(touched)
		e.notifyWatcher(root, touched)
		if e.waker != nil && root.On(store.Waiting).Len() > 0 {
			e.waker(root, touched)
			root.Done()
		}
		fence.NoteReleases(root, touched) // after the waker, which may hand a lock over
	}
	e.table.commitChanges(root)
	return from
}

// OnCommand makes Apply call begin before it runs cmds[i] of an entry. Call it before the first Apply.
func (e *Engine) OnCommand(begin func(index uint64, i int)) { e.onCommand = begin }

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
	view := e.beginView(0, 0, 0)
	e.watcher.Changed(view, touched, root.Emitted())
	view.View().Release()
}
