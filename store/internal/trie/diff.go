package trie

// Diff compares two versions of a trie until f returns false. It skips the nodes that they share,
// and calls f in order with both versions of every other item. One may be nil, or both equal.
func Diff[V any, P Named[V]](a, b *Trie[V, P], f func(old, now *V) bool) {
	diffNodes(a.root, b.root, f)
}

// diffNodes compares two trie nodes of the same depth until f returns false.
func diffNodes[V any, P Named[V]](a, b *node[V, P], f func(old, now *V) bool) bool {
	switch {
	case a == b:
		return true
	case a == nil || a.children == nil:
		return diffLeaf(a, b, f)
	case b == nil || b.children == nil:
		return diffLeaf(b, a, func(now, old *V) bool { return f(old, now) })
	}
	for i := range a.children {
		if !diffNodes(a.children[i], b.children[i], f) {
			return false
		}
	}
	return true
}

func diffLeaf[V any, P Named[V]](leaf, other *node[V, P], f func(inLeaf, inOther *V) bool) bool {
	var items []item[V]
	if leaf != nil {
		items = leaf.items
	}
	more := ascend(other, 0, 0, false, func(pos uint64, v *V) bool {
		for len(items) > 0 {
			it := &items[0]
			if it.pos > pos || it.pos == pos && P(&it.v).Name() > P(v).Name() {
				break
			}
			items = items[1:]
			if it.pos == pos && P(&it.v).Name() == P(v).Name() {
				return f(&it.v, v)
			}
			if !f(&it.v, nil) {
				return false
			}
		}
		return f(nil, v)
	})
	for i := 0; more && i < len(items); i++ {
		more = f(&items[i].v, nil)
	}
	return more
}
