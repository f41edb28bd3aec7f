package stream

import "coordd/store/internal/seq"

// The functions of this file compare two versions of a value, for a slot move. They call f with each pair that may
// differ, in order. One side is nil if only the other has it.

// DiffConsumers compares the consumers of two versions of a group, and skips those that they share.
func DiffConsumers(old, g *Group, f func(old, c *Consumer)) {
	byName := func(a, b *Consumer) bool { return a.name < b.name }
	seq.DiffSorted(&old.consumers, &g.consumers, byName, changed(f))
}

// DiffPending compares the pending entries of two versions of a group.
func DiffPending(old, g *Group, f func(old, p *PendingEntry)) {
	seq.DiffSorted(&old.pending, &g.pending, func(a, b PendingEntry) bool { return a.ID.Before(b.ID) }, f)
}

// DiffMessages compares the messages of two versions of a window, and skips those that they share.
func DiffMessages(old, w *Window, f func(old, m *Message)) {
	seq.DiffSorted(&old.byAge, &w.byAge, olderMessage, changed(f))
}

// changed adapts f to seq.DiffSorted on pointers, and calls it only with two different ones.
func changed[T any](f func(old, now *T)) func(old, now **T) {
	return func(old, now **T) {
		switch {
		case old == nil:
			f(nil, *now)
		case now == nil:
			f(*old, nil)
		case *old != *now:
			f(*old, *now)
		}
	}
}
