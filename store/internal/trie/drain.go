package trie

import "slices"

// Drain is Ascend over all items, and empties t. It keeps no reference to the nodes that it has passed,
// so those that no other trie shares can be freed while it runs.
func Drain[V any, P Named[V]](t *Trie[V, P], f func(pos uint64, v *V) bool) {
	drain(&t.root, f)
}

func drain[V any, P Named[V]](at **node[V, P], f func(uint64, *V) bool) bool {
	n := *at
	if *at = nil; n == nil || n.children == nil {
		return ascend(n, 0, 0, false, f)
	}
	children := slices.Clone(n.children) // the node may be shared
	for i := range children {
		if !drain(&children[i], f) {
			return false
		}
	}
	return true
}
