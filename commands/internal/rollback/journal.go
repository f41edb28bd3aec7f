// Package rollback undoes a request that exceeded a limit.
//
// A savepoint for every request would make each copy part of every key that it writes.
// Instead one savepoint serves about a second of entries, which are kept with it. When a
// request must be undone, the store returns to the savepoint and applies those entries
// again, without that request. Apply is deterministic, so the result does not depend on
// when a node took its savepoint.
package rollback

import (
	"bytes"
	"sync/atomic"
	"weak"

	"coordd/internal/features"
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

// Journal applies entries so that their requests can be undone. It is guarded by the
// lock of its store's writer.
type Journal struct {
	// Origin identifies the process that proposed the running command, if it is known.
	Origin string
	// EndCommand does what follows each command of an entry.
	EndCommand func()
	// Immutable means that the commands of entries never change, so that a window need not copy them.
	Immutable bool

	store    *store.Store
	maxBytes atomic.Int64 // of a window
	// The pointer is weak so that an idle store does not retain deleted data.
	window weak.Pointer[window]

	phase    phase
	requests int        // begun in this pass over the entry
	failed   int        // which of them must be undone, from 1
	outer    int        // the number of the last one that is not nested
	depth    int        // of nesting
	failure  resp.Reply // the reply of the failed one
	lastRun  int64      // log time
}

type phase int

const (
	exact      phase = iota // each request takes its own savepoint
	optimistic              // requests rely on the window
	abandoned               // a request has failed, and this pass will be discarded
	replaying               // earlier entries run again
	retrying                // the entry runs again, up to the request that failed
)

// New attaches a journal to a store.
func New(s *store.Store) *Journal {
	j := &Journal{store: s}
	j.Limit(windowBytes)
	s.Attach(j)
	return j
}

// Limit lowers the bytes of the entries that are kept with a savepoint. It needs no lock.
func (j *Journal) Limit(bytes int64) { j.maxBytes.Store(min(bytes, windowBytes)) }

// Of returns the journal of a transaction's store, or nil in a view.
func Of(tx *store.Tx) *Journal {
	j, _ := tx.Attached().(*Journal)
	return j
}

// Reset must be called when the store is changed by anything but Apply.
func (j *Journal) Reset() { j.window = weak.Pointer[window]{} }

// Apply calls apply for the entry. If a request is undone, it calls apply again, for
// earlier entries too. Only the replies and effects of the last call count. The first is
// for e, and mayUndo is asked before it.
func (j *Journal) Apply(e Entry, mayUndo func() bool, apply func(Entry)) {
	w := j.windowFor(e, mayUndo)
	if w == nil {
		apply(e)
		return
	}
	j.phase, j.requests = optimistic, 0
	if j.try(e, apply); j.phase == optimistic {
		j.phase = exact
		j.record(w, e)
		return
	}
	j.Reset()
	j.store.Rollback(w.start)
	j.phase, j.Origin = replaying, ""
	for _, earlier := range w.entries {
		apply(earlier)
	}
	j.phase, j.requests = retrying, 0
	apply(e)
}

// try applies an entry up to the first request that must be undone, which may have been stopped anywhere.
func (j *Journal) try(e Entry, apply func(Entry)) {
	defer func() {
		if j.phase == abandoned {
			_ = recover()
		}
	}()
	apply(e)
}

// windowFor returns the open window, a new one if the entry needs it, or nil.
func (j *Journal) windowFor(e Entry, mayUndo func() bool) *window {
	if w := j.window.Value(); w != nil && e.Now-w.began < windowMillis {
		return w
	}
	j.Reset()
	if j.store.FeatureVersion() < features.V2 || e.Now-j.lastRun >= windowMillis && !mayUndo() {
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
	if int64(w.bytes) > j.maxBytes.Load() {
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

// Run runs a request and returns its reply. If the request asks to be undone, the entry
// has the result that it would have had without the request. Calls may be nested, as for
// the scripts of a transaction.
func (j *Journal) Run(tx *store.Tx, request func() (reply resp.Reply, undo bool)) resp.Reply {
	tx.Done()
	j.requests++
	number := j.requests
	if j.lastRun = j.store.Time(); j.phase == optimistic && j.depth == 0 {
		j.outer = number
	}
	j.depth++
	defer func() { j.depth-- }()
	var before *store.Savepoint
	switch {
	case j.phase == retrying && j.requests == j.failed:
		j.phase = exact // however many more fail, the entry runs only twice
		j.store.SetReplaying(false)
		return j.failure
	case j.phase == exact, j.phase == retrying && number >= j.outer: // it may contain the request that failed
		before = j.store.Savepoint()
	}
	reply, undo := request()
	switch {
	case !undo:
	case j.phase == exact:
		j.store.Rollback(before)
	case j.phase == optimistic:
		j.phase, j.failed, j.failure = abandoned, number, reply
		j.store.SetReplaying(true)
		panic(abandoned)
	default:
		panic("rollback: a request failed only when it was replayed")
	}
	return reply
}

// Try runs requests and undoes them. Unlike Run it takes a savepoint, since it knows that it will need one.
func (j *Journal) Try(tx *store.Tx, requests func()) {
	tx.Done()
	before := j.store.Savepoint()
	j.store.SetReplaying(true)
	requests()
	tx.Done()
	j.store.SetReplaying(j.Replaying())
	j.store.Rollback(before)
}

// Replaying reports whether the running command has run before.
func (j *Journal) Replaying() bool { return j.phase != exact && j.phase != optimistic }
