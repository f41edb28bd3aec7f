package changes

import (
	"coordd/commands/core"
	"coordd/store"
)

// batch is the record that one watch gets from an atomic step.
type batch struct {
	name       string
	record     []byte
	count      uint64
	incomplete bool // it was too large
	unheld     bool // it has a key that its store.Part did not hold
}

// batches are in the order in which their watches first changed.
type batches struct {
	all   []batch
	index map[string]int // of all but the first, which is usually the only one
}

func (bs *batches) of(name string, changes int) *batch {
	const usualEvent = 96
	switch at, known := bs.index[name]; {
	case len(bs.all) == 0:
		bs.all = []batch{{name: name, record: make([]byte, recordHead, recordHead+usualEvent*changes)}}
	case known || bs.all[0].name == name:
		return &bs.all[at]
	default:
		if bs.index == nil {
			bs.index = map[string]int{}
		}
		bs.index[name] = len(bs.all)
		bs.all = append(bs.all, batch{name: name, record: make([]byte, recordHead, recordHead+usualEvent)})
	}
	return &bs.all[len(bs.all)-1]
}

// tagged returns the record, with a Tag if it needs one. part may be nil.
func (b *batch) tagged(part *store.Part, revision uint64) string {
	if part == nil {
		return string(b.record)
	}
	if w, _ := store.ParseWatch(b.name); w.Pinned() {
		return string(b.record)
	}
	tag := Tag{Transaction: part.ID, Groups: core.GroupSet(part.Groups), After: part.HeldRevision}
	if b.unheld {
		tag.After = revision - 1
	}
	return withTag(b.record, tag)
}

func heldKeys(part *store.Part) (held map[string]bool) {
	if part != nil {
		held = make(map[string]bool, len(part.Held))
		for _, key := range part.Held {
			held[key] = true
		}
	}
	return held
}

// commit files the changes of one atomic step under one revision.
func commit(tx *store.Tx) {
	var (
		found batches
		names []string
		total int64
	)
	revision := tx.NextRevision()
	all := tx.TakeChanges()
	limits, held := limitsOf(tx), heldKeys(tx.Part())
	for i := range all {
		c := &all[i]
		names = tx.AppendWatches(names[:0], c.DB, c.Key)
		for _, name := range names {
			b := found.of(name, len(all))
			before := int64(len(b.record))
			// Nested prefixes multiply a change, so the total has a bound too.
			tooLarge := before > limits.MaxBytes || total/4 > limits.MaxBytes
			b.incomplete = b.incomplete || c.Kind == store.Dropped || tooLarge
			b.unheld = b.unheld || !held[c.Key]
			if !b.incomplete {
				b.record = appendEvent(b.record, tx, revision, c)
				b.count++
				total += int64(len(b.record)) - before
			}
		}
	}
	names = names[:0]
	for _, b := range found.all {
		names = append(names, b.name)
		if b.incomplete {
			historyOf(tx).restart(b.name, revision)
		} else {
			copy(b.record, numbers(revision, b.count, uint64(tx.Clocks().LeaseTime())))
			historyOf(tx).add(b.name, b.tagged(tx.Part(), revision), limits)
		}
	}
	if len(names) > 0 {
		tx.Emit(Changed{core.EncodeCommand(nil, 0, names)})
	}
	tx.Done()
}
