package commands

import (
	"slices"
	"sync/atomic"

	"github.com/zeebo/xxh3"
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

// wroteAfter must follow a ReadMark.
func (w *recentWrites) wroteAfter(entry uint64, key string) bool {
	return w.byKey.Load()[writeBucket(key)].Load() > entry
}

func (w *recentWrites) noteAll() { w.all.Store(w.entries.Add(1)) }

func (w *recentWrites) note(done *Effects) {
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

// UnchangedSince reports whether the keys that a read names are as they were at a mark. It can be wrongly false.
func (e *Engine) UnchangedSince(m ReadMark, spec *Spec, args []string) bool {
	switch w := &e.writes; {
	case m.engine != e:
		return false
	case w.entries.Load() == m.entry:
		return true
	case w.all.Load() > m.entry || e.table.ReadsUnversioned(spec):
		return false
	}
	for i := range spec.Keys.In(args) {
		if e.writes.wroteAfter(m.entry, args[i]) {
			return false
		}
	}
	return true
}

// ReadsUnversioned reports whether a read shows state that changes without a new version of its key.
func (t *Table) ReadsUnversioned(spec *Spec) bool {
	return spec.Since == "coordd" || spec.Name == "xpending" || spec.Keys.First == 2 && t.GroupOf(spec) == "stream"
}
