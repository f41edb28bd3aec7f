// Package rollback undoes a script that exceeded a limit.
//
// A savepoint for every script would make each copy part of every key that it writes.
// Instead one savepoint serves about a second of entries, which are kept with it. When a
// script must be undone, the store returns to the savepoint and applies those entries
// again, without that script. Apply is deterministic, so the result does not depend on
// when a node took its savepoint.
package rollback

import (
	"bytes"
	"weak"

	"coordd/resp"
	"coordd/store"
)

// These bound the work of a replay, and how long a savepoint keeps old data in memory.
const (
	windowMillis = 1000 // of log time
	windowBytes  = 16 << 20
)

// Entry is a log entry.
type Entry struct {
	Index    uint64
	Now      int64
	Commands [][]byte
}

// window is a savepoint and the entries that were applied after it.
type window struct {
	start   *store.Savepoint
	began   int64
	entries []Entry
	bytes   int
}

// Journal applies entries so that their scripts can be undone. It is guarded by the
// lock of its store's writer.
type Journal struct {
	// Origin identifies the process that proposed the running command, if it is known.
	Origin string
	// Immutable means that the commands of entries never change, so that a window need not copy them.
	Immutable bool

	store *store.Store
	// The pointer is weak so that an idle store does not retain deleted data.
	window weak.Pointer[window]

	phase   phase
	scripts int        // begun in this pass over the entry
	failed  int        // which of them must be undone, from 1
	failure resp.Reply // its reply
}

type phase int

const (
	exact      phase = iota // each script takes its own savepoint
	optimistic              // scripts rely on the window
	abandoned               // a script has failed, and this pass will be discarded
	replaying               // earlier entries run again
	retrying                // the entry runs again, up to the script that failed
)

// New attaches a journal to a store.
func New(s *store.Store) *Journal {
	j := &Journal{store: s}
	s.Attach(j)
	return j
}

// Of returns the journal of a transaction's store, or nil in a view.
func Of(tx *store.Tx) *Journal {
	j, _ := tx.Attached().(*Journal)
	return j
}

// Reset must be called when the store is changed by anything but Apply.
func (j *Journal) Reset() { j.window = weak.Pointer[window]{} }

// Apply calls apply for the entry. If a script is undone, it calls apply again, for
// earlier entries too. Only the replies and effects of the last call count. The first is
// for e, and mayRunScript is asked before it.
func (j *Journal) Apply(e Entry, mayRunScript func() bool, apply func(Entry)) {
	w := j.windowFor(e, mayRunScript)
	if w == nil {
		apply(e)
		return
	}
	j.phase, j.scripts = optimistic, 0
	apply(e)
	if j.phase == optimistic {
		j.phase = exact
		j.record(w, e)
		return
	}
	j.Reset()
	j.store.Rollback(w.start)
	j.phase = replaying
	for _, earlier := range w.entries {
		apply(earlier)
	}
	j.phase, j.scripts = retrying, 0
	apply(e)
}

// windowFor returns the open window, a new one if the entry needs it, or nil.
func (j *Journal) windowFor(e Entry, mayRunScript func() bool) *window {
	if w := j.window.Value(); w != nil && e.Now-w.began < windowMillis {
		return w
	}
	j.Reset()
	if j.store.FeatureVersion() < store.FeatureV2 || !mayRunScript() {
		return nil
	}
	w := &window{start: j.store.Savepoint(), began: e.Now}
	j.window = weak.Make(w)
	return w
}

// record adds the entry to the window, or closes the window if it is full.
func (j *Journal) record(w *window, e Entry) {
	const overhead = 32 // bytes of an entry or command
	w.bytes += overhead
	for _, cmd := range e.Commands {
		w.bytes += overhead + len(cmd)
	}
	if w.bytes > windowBytes {
		j.Reset()
		return
	}
	if j.Immutable {
		w.entries = append(w.entries, e)
		return
	}
	all, copies := bytes.Join(e.Commands, nil), make([][]byte, len(e.Commands))
	for i, cmd := range e.Commands {
		copies[i], all = all[:len(cmd)], all[len(cmd):]
	}
	w.entries = append(w.entries, Entry{e.Index, e.Now, copies})
}

// Run runs a script and returns its reply. If the script asks to be undone, the entry
// has the result that it would have had without the script. It may be a transaction that
// has scripts.
func (j *Journal) Run(tx *store.Tx, script func() (reply resp.Reply, undo bool)) resp.Reply {
	tx.Done()
	j.scripts++
	number := j.scripts
	var before *store.Savepoint
	switch {
	case j.phase == abandoned:
		return j.failure
	case j.phase == retrying && j.scripts == j.failed:
		j.phase = exact // however many more fail, the entry runs only twice
		j.store.SetReplaying(false)
		return j.failure
	case j.phase == exact, j.phase == retrying: // it may contain the script that failed
		before = j.store.Savepoint()
	}
	reply, undo := script()
	switch {
	case !undo, j.phase == abandoned:
	case j.phase == exact:
		j.store.Rollback(before)
	case j.phase == optimistic:
		j.phase, j.failed, j.failure = abandoned, number, reply
		j.store.SetReplaying(true)
	default:
		panic("rollback: a script failed only when it was replayed")
	}
	return reply
}

// Replaying reports whether the running command has run before or will be discarded.
func (j *Journal) Replaying() bool { return j.phase != exact && j.phase != optimistic }
