package trie

import (
	"slices"

	"coordd/store/internal/cow"
)

// Put adds or replaces the item v, which must have the given name.
func Put[V any, P Named[V]](t *Trie[V, P], pos uint64, name string, v V) (added bool) {
	return putIn(t, &t.root, rootShift, pos, name, v)
}

// putIn is Put below a node; pos<<shift is the position without the bits that led there.
func putIn[V any, P Named[V]](t *Trie[V, P], at **node[V, P], shift uint, pos uint64, name string, v V) (added bool) {
	n := mutable(t, at)
	if n.children != nil {
		added = putIn(t, &n.children[childIndex(n, pos<<shift)], shift+branchBits(n), pos, name, v)
		if added {
			n.count++
		}
		return added
	}
	i, found := find(n, pos<<shift, pos, name)
	if found {
		n.items[i].v = v
		return false
	}
	if len(n.items) == cap(n.items) {
		n.items = cow.Copy(n.items)
	}
	n.items = slices.Insert(n.items, i, item[V]{pos, v})
	n.count++
	split(t, n, shift)
	return true
}

// split turns an oversized leaf into a branch, unless all its items have one position.
func split[V any, P Named[V]](t *Trie[V, P], n *node[V, P], shift uint) {
	last := len(n.items) - 1
	if last < leafMax || n.items[0].pos == n.items[last].pos {
		return
	}
	n.children = make([]*node[V, P], fanoutAt(t, shift))
	for from := 0; from <= last; {
		k := childIndex(n, n.items[from].pos<<shift)
		to := from + 1
		for to <= last && childIndex(n, n.items[to].pos<<shift) == k {
			to++
		}
		child := &node[V, P]{owner: t.owner, count: int32(to - from), items: cow.Copy(n.items[from:to])}
		split(t, child, shift+branchBits(n))
		n.children[k] = child
		from = to
	}
	n.items = nil
}

// fanoutAt is the number of children of a branch; shift is as in putIn.
func fanoutAt[V any, P Named[V]](t *Trie[V, P], shift uint) int {
	if t.wide && shift < rootShift+wideBits {
		return wideFanout
	}
	return fanout
}

// Ref returns an item for modification, or nil. Its name must not be changed.
// The pointer is valid until t is modified or cloned.
func Ref[V any, P Named[V]](t *Trie[V, P], pos uint64, name string) *V {
	n, p := mutable(t, &t.root), pos<<rootShift
	for n.children != nil {
		n, p = mutable(t, &n.children[childIndex(n, p)]), p<<branchBits(n)
	}
	if i, found := find(n, p, pos, name); found {
		return &n.items[i].v
	}
	return nil
}

// Remove deletes an item, which must exist.
func Remove[V any, P Named[V]](t *Trie[V, P], pos uint64, name string) {
	removeIn(t, &t.root, rootShift, pos, name)
}

func removeIn[V any, P Named[V]](t *Trie[V, P], at **node[V, P], shift uint, pos uint64, name string) {
	n := mutable(t, at)
	if n.children == nil {
		i, _ := find(n, pos<<shift, pos, name)
		n.items = slices.Delete(n.items, i, i+1)
	} else {
		removeIn(t, &n.children[childIndex(n, pos<<shift)], shift+branchBits(n), pos, name)
	}
	shrink(at, 1)
}

// RemoveFunc deletes the items for which del returns true.
func RemoveFunc[V any, P Named[V]](t *Trie[V, P], del func(*V) bool) { removeFuncIn(t, &t.root, del) }

func removeFuncIn[V any, P Named[V]](t *Trie[V, P], at **node[V, P], del func(*V) bool) (removed int) {
	if *at == nil {
		return 0
	}
	n := mutable(t, at)
	for i := range n.children {
		removed += removeFuncIn(t, &n.children[i], del)
	}
	kept := n.items[:0]
	for i := range n.items {
		if !del(&n.items[i].v) {
			kept = append(kept, n.items[i])
		}
	}
	removed += len(n.items) - len(kept)
	clear(n.items[len(kept):])
	n.items = kept
	shrink(at, removed)
	return removed
}

// shrink updates a mutable node that has lost items.
func shrink[V any, P Named[V]](at **node[V, P], removed int) {
	n := *at
	n.count -= int32(removed)
	switch {
	case n.count == 0:
		*at = nil
	case n.children == nil:
		n.items = cow.Trim(n.items)
	case n.count <= leafMin:
		n.items = gather(n, make([]item[V], 0, cow.Capacity(int(n.count))))
		n.children = nil
	}
}

func gather[V any, P Named[V]](n *node[V, P], items []item[V]) []item[V] {
	for _, k := range n.children {
		if k != nil {
			items = gather(k, items)
		}
	}
	return append(items, n.items...)
}

// mutable replaces a node by one that t may change.
func mutable[V any, P Named[V]](t *Trie[V, P], at **node[V, P]) *node[V, P] {
	switch n := *at; {
	case n == nil:
		*at = &node[V, P]{owner: t.owner}
	case n.owner != t.owner:
		*at = copyFor(n, t.owner)
	case n.bytes != 0: // a needless write would take the node out of other cores' caches
		n.bytes = 0
	}
	return *at
}
