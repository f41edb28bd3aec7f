package commands

import (
	"slices"
	"sync/atomic"

	"github.com/zeebo/xxh3"

	"coordd/commands/core"
)

const writeBuckets = 1 << 13

// recentWrites tells when a key was last written, in entries that this engine has applied. It is local to
// the node. Apply updates it before readers can see the entry.
type recentWrites struct {
	id      atomic.Uint64 // tells this engine from others; 0 until the first RemoteMark
	entries atomic.Uint64
	all     atomic.Uint64                               // the last entry that may have changed any key
	byKey   atomic.Pointer[[writeBuckets]atomic.Uint64] // nil until the first ReadMark
}

func writeBucket(key string) uint64 { return xxh3.HashString(key) % writeBuckets }

// hiddenName is the name under which changes to the hidden state of a key are noted. Plain reads do not depend on those.
func hiddenName(key string) string { return "\x00" + key }

// wroteAfter must follow a ReadMark.
func (w *recentWrites) wroteAfter(entry uint64, key string) bool {
	return w.byKey.Load()[writeBucket(key)].Load() > entry
}

func (w *recentWrites) noteAll() { w.all.Store(w.entries.Add(1)) }

func (w *recentWrites) note(done *Effects, hidden []string) {
	byKey := w.byKey.Load()
	if byKey == nil {
		return
	}
	entry := w.entries.Add(1)
	all := slices.ContainsFunc(done.Emitted, func(effect any) bool { _, moved := effect.(SlotsChanged); return moved })
	for i := range done.Touched {
		all = all || done.Touched[i].All
		byKey[writeBucket(done.Touched[i].Key)].Store(entry)
	}
	for _, key := range hidden {
		byKey[writeBucket(hiddenName(key))].Store(entry)
	}
	if all {
		w.all.Store(entry)
	}
}

// ReadMark is a moment in the history of an Engine.
type ReadMark struct {
	engine *Engine
	entry  uint64
}

// ReadMark returns the present moment. It does not block.
func (e *Engine) ReadMark() ReadMark {
	if e.writes.byKey.Load() == nil {
		e.writes.byKey.CompareAndSwap(nil, new([writeBuckets]atomic.Uint64))
	}
	return ReadMark{e, e.writes.entries.Load()}
}

// UnchangedSince reports whether what a read shows is as it was at a mark; see AppendMarkedNames. It can be wrongly false.
func (e *Engine) UnchangedSince(m ReadMark, spec *core.Spec, args []string) bool {
	switch w := &e.writes; {
	case m.engine != e:
		return false
	case w.entries.Load() == m.entry:
		return true
	case w.all.Load() > m.entry:
		return false
	}
	var buffer [4]string
	names := e.table.AppendMarkedNames(buffer[:0], spec, args)
	return !slices.ContainsFunc(names, func(name string) bool { return e.writes.wroteAfter(m.entry, name) })
}

// AppendMarkedNames appends the names under which an engine notes every change to what a read shows. The read
// must have keys, and be no LEASE command.
func (t *Table) AppendMarkedNames(names []string, spec *core.Spec, args []string) []string {
	unversioned := t.ReadsUnversioned(spec)
	for i := range spec.Keys.In(args) {
		names = append(names, args[i])
		if unversioned {
			deadLetters, _ := core.DeadLetterKey(args[i])
			names = append(names, hiddenName(args[i]), deadLetters)
		}
	}
	return names
}

// ReadsUnversioned reports whether a read shows state that changes without a new version of its key.
func (t *Table) ReadsUnversioned(spec *core.Spec) bool {
	return spec.Since == "coordd" || spec.Name == "xpending" || spec.Name == "dump" || spec.Keys.First == 2 && t.GroupOf(spec) == "stream"
}
