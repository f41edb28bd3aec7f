package deadline

import (
	"slices"

	"coordd/store/internal/cow"
)

// nodeMax is the most items or children of a node.
const nodeMax = 128

// tree is a copy-on-write B+ tree of items, which may repeat. A node's slices are sized by its
// contents, so nodes that stay half empty, as when deadlines ascend, waste nothing.
type tree struct {
	root  *node // nil if it is empty
	owner *cow.Owner
}

// node is never empty. In a branch, items[i] is the last item below children[i].
type node struct {
	owner    *cow.Owner
	count    int // items in the leaves below
	items    []Item
	children []*node
}

func (n *node) last() Item { return n.items[len(n.items)-1] }

// search returns the index of the first item that is not before it, or len(n.items).
func (n *node) search(it Item) int {
	from, to := 0, len(n.items)
	for from < to {
		if middle := (from + to) / 2; n.items[middle].before(it) {
			from = middle + 1
		} else {
			to = middle
		}
	}
	return from
}

func (t *tree) len() int {
	if t.root == nil {
		return 0
	}
	return t.root.count
}

// clone returns a copy in O(1). Both can be modified afterwards.
func (t *tree) clone() tree {
	if t.root == nil {
		return tree{}
	}
	t.owner = new(cow.Owner)
	return tree{t.root, new(cow.Owner)}
}

// at returns the item at a rank, which must be in range.
func (t *tree) at(rank int) Item {
	n := t.root
	for n.children != nil {
		i := 0
		for ; rank > 0 && rank >= n.children[i].count; i++ {
			rank -= n.children[i].count
		}
		n = n.children[i]
	}
	return n.items[rank]
}

// mutable replaces a node by one that t may change.
func (t *tree) mutable(at **node) *node {
	if n := *at; n.owner != t.owner {
		*at = &node{t.owner, n.count, cow.Copy(n.items), slices.Clone(n.children)}
	}
	return *at
}

func (t *tree) add(it Item) {
	if t.root == nil {
		t.root = &node{owner: t.owner}
	}
	if right := t.addBelow(&t.root, it); right != nil {
		left := t.root
		t.root = &node{t.owner, left.count + right.count, []Item{left.last(), right.last()}, []*node{left, right}}
	}
}

// addBelow returns the second half of the node if it was split.
func (t *tree) addBelow(at **node, it Item) (right *node) {
	n := t.mutable(at)
	n.count++
	i := n.search(it)
	if n.children == nil {
		if len(n.items) == cap(n.items) {
			n.items = cow.Copy(n.items)
		}
		n.items = slices.Insert(n.items, i, it)
	} else {
		i = min(i, len(n.children)-1)
		if split := t.addBelow(&n.children[i], it); split != nil {
			n.items, n.children = slices.Insert(n.items, i+1, split.last()), slices.Insert(n.children, i+1, split)
		}
		n.items[i] = n.children[i].last()
	}
	if len(n.items) <= nodeMax {
		return nil
	}
	return t.split(n)
}

func (t *tree) split(n *node) (right *node) {
	const half = nodeMax / 2
	right = &node{owner: t.owner, items: cow.Copy(n.items[half:])}
	n.items = slices.Clone(n.items[:half])
	if n.children == nil {
		right.count = len(right.items)
	} else {
		right.children, n.children = slices.Clone(n.children[half:]), slices.Clone(n.children[:half])
		for _, child := range right.children {
			right.count += child.count
		}
	}
	n.count -= right.count
	return right
}

// remove deletes one copy of an item, and reports whether there was one.
func (t *tree) remove(it Item) bool {
	if t.root == nil || !t.removeBelow(&t.root, it) {
		return false
	}
	for len(t.root.children) == 1 {
		t.root = t.root.children[0]
	}
	if t.root.count == 0 {
		t.root = nil
	}
	return true
}

// removeBelow may leave the node empty.
func (t *tree) removeBelow(at **node, it Item) bool {
	n := t.mutable(at)
	switch i := n.search(it); {
	case i == len(n.items):
		return false
	case n.children != nil:
		if !t.removeBelow(&n.children[i], it) {
			return false
		}
		t.repair(n, i)
	case n.items[i] != it:
		return false
	default:
		if n.items = slices.Delete(n.items, i, i+1); cap(n.items) > 2*len(n.items)+8 {
			n.items = cow.Copy(n.items)
		}
	}
	n.count--
	return true
}

// repair follows a removal from child i. It drops the child if it is empty, or merges it with a small neighbor.
func (t *tree) repair(n *node, i int) {
	size := len(n.children[i].items)
	fits := func(other int) bool {
		return size < nodeMax/4 && other >= 0 && other < len(n.children) && size+len(n.children[other].items) <= nodeMax/2
	}
	drop := i
	switch {
	case size == 0:
	case fits(i - 1):
		t.merge(n, i-1)
	case fits(i + 1):
		t.merge(n, i)
		drop = i + 1
	default:
		n.items[i] = n.children[i].last()
		return
	}
	n.items, n.children = slices.Delete(n.items, drop, drop+1), slices.Delete(n.children, drop, drop+1)
}

// merge copies child i+1 to the end of child i.
func (t *tree) merge(n *node, i int) {
	left, right := t.mutable(&n.children[i]), n.children[i+1]
	left.items, left.children = slices.Concat(left.items, right.items), append(left.children, right.children...)
	left.count += right.count
	n.items[i] = left.last()
}
