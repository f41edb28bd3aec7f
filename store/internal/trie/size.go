package trie

// Measure sums two sizes over all items: their bytes, and a subtotal of the caller's choice.
// Each node caches its sums until it is modified, so only changed leaves are visited. Each item
// visited takes one from budget. If none is left afterwards, the result may be incomplete, and
// the next call continues.
func Measure[V any, P Named[V]](t *Trie[V, P], budget *int, size func(pos uint64, v *V) (bytes, subtotal int64)) (bytes, subtotal int64) {
	if t.root == nil {
		return 0, 0
	}
	bytes = int64(measure(t.root, budget, size))
	return bytes, int64(t.root.subtotal)
}

func measure[V any, P Named[V]](n *node[V, P], budget *int, size func(uint64, *V) (int64, int64)) float32 {
	if n.bytes != 0 || *budget <= 0 {
		return n.bytes
	}
	var sum, subtotal float64
	for i := range n.items {
		bytes, part := size(n.items[i].pos, &n.items[i].v)
		sum += float64(bytes)
		subtotal += float64(part)
	}
	*budget -= len(n.items)
	for _, child := range n.children {
		if child != nil {
			sum += float64(measure(child, budget, size))
			subtotal += float64(child.subtotal)
		}
	}
	if n.children == nil || *budget > 0 {
		n.bytes, n.subtotal = float32(sum), float32(subtotal)
	}
	return float32(sum)
}

// InvalidateSize drops the cached sizes that include the item at pos.
func InvalidateSize[V any, P Named[V]](t *Trie[V, P], pos uint64) {
	for n, p := t.root, pos<<rootShift; n != nil; n, p = n.children[childIndex(n, p)], p<<branchBits(n) {
		n.bytes = 0
		if n.children == nil {
			break
		}
	}
}
