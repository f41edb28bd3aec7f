package trie

import (
	"math"

	"coordd/store/internal/cow"
)

// A Filter selects positions. If it treats all of [first, last] alike, it sets uniform, and keep
// tells how. A single position is always uniform.
type Filter func(first, last uint64) (keep, uniform bool)

// Select returns the items that filter keeps. It takes or drops uniform subtrees without visiting
// them, and copies other items with load. The result shares nodes with t, as that of Share does.
func Select[V any, P Named[V]](t *Trie[V, P], filter Filter, load func(*V) V) Trie[V, P] {
	selected := Share(t)
	selected.root = selectIn(t.root, 0, 0, filter, load)
	return selected
}

// selectIn is Select for the node that the top depth bits of path lead to.
func selectIn[V any, P Named[V]](n *node[V, P], path uint64, depth uint, filter Filter, load func(*V) V) *node[V, P] {
	if n == nil {
		return nil
	}
	keep, uniform := filter(path>>rootShift, (path|math.MaxUint64>>depth)>>rootShift)
	if uniform && keep {
		return n
	}
	if uniform {
		return nil
	}
	part := &node[V, P]{}
	for i := range n.items {
		it := &n.items[i]
		if keep, _ := filter(it.pos, it.pos); keep {
			part.items = append(part.items, item[V]{it.pos, load(&it.v)})
			part.count++
		}
	}
	if n.children != nil {
		part.children = make([]*node[V, P], len(n.children))
		depth += branchBits(n)
	}
	for i, child := range n.children {
		if child = selectIn(child, path|uint64(i)<<(64-depth), depth, filter, load); child != nil {
			part.children[i] = child
			part.count += child.count
		}
	}
	switch part.count {
	case 0:
		return nil
	case n.count:
		return n
	}
	return part
}

// Merge adds the items of from to t by sharing subtrees, so from must not be modified afterwards.
// The two must have no item in common, and both or neither must be Wide.
func Merge[V any, P Named[V]](t, from *Trie[V, P]) {
	t.owner = new(cow.Owner)
	t.root = union(t, t.root, from.root, rootShift)
}

// union merges two nodes of the same depth that have no item in common.
func union[V any, P Named[V]](t *Trie[V, P], a, b *node[V, P], shift uint) *node[V, P] {
	switch {
	case a == nil:
		return b
	case b == nil:
		return a
	case a.children == nil:
		a, b = b, a
	}
	for i := range b.items {
		it := &b.items[i]
		putIn(t, &a, shift, it.pos, P(&it.v).Name(), it.v)
	}
	if b.children != nil {
		mutable(t, &a).count += b.count
		for i := range a.children {
			a.children[i] = union(t, a.children[i], b.children[i], shift+branchBits(a))
		}
	}
	return a
}
