package trie

import (
	"cmp"
	"runtime"
	"slices"
	"strings"
)

// Reposition returns a trie with copies of t's items at new positions. Unlike a Put for each, it
// allocates every node once.
func Reposition[V any, P Named[V]](t *Trie[V, P], position func(name string) uint64, copyOf func(*V) V) Trie[V, P] {
	refs := make([]item[*V], 0, Len(t))
	Ascend(t, 0, func(_ uint64, v *V) bool {
		refs = append(refs, item[*V]{v: v})
		return true
	})
	var names [64]string
	for batch := range slices.Chunk(refs, len(names)) {
		for i := range batch {
			names[i] = P(batch[i].v).Name()
		}
		prefetchNames(names[:len(batch)])
		for i := range batch {
			batch[i].pos = position(names[i])
		}
	}
	moved := Trie[V, P]{wide: t.wide}
	moved.root = build(&moved, refs, make([]item[*V], len(refs)), rootShift, copyOf)
	return moved
}

// prefetchNames loads the starts of strings into the CPU cache, so that the misses overlap.
func prefetchNames(names []string) {
	var sum byte
	for _, name := range names {
		if name != "" {
			sum += name[0]
		}
	}
	runtime.KeepAlive(sum)
}

// build makes the node for refs by a radix sort. It overwrites refs and spare, which is as long.
func build[V any, P Named[V]](t *Trie[V, P], refs, spare []item[*V], shift uint, copyOf func(*V) V) *node[V, P] {
	if len(refs) == 0 {
		return nil
	}
	n := &node[V, P]{count: int32(len(refs))}
	if len(refs) <= leafMax || !slices.ContainsFunc(refs, func(r item[*V]) bool { return r.pos != refs[0].pos }) {
		slices.SortFunc(refs, func(a, b item[*V]) int {
			if a.pos != b.pos {
				return cmp.Compare(a.pos, b.pos)
			}
			return strings.Compare(P(a.v).Name(), P(b.v).Name())
		})
		n.items = make([]item[V], len(refs))
		for i, r := range refs {
			n.items[i] = item[V]{r.pos, copyOf(r.v)}
		}
		return n
	}
	n.children = make([]*node[V, P], fanoutAt(t, shift))
	var next [wideFanout + 1]int // where each child's next item goes in spare
	for _, r := range refs {
		next[childIndex(n, r.pos<<shift)+1]++
	}
	for k := range n.children {
		next[k+1] += next[k]
	}
	for _, r := range refs {
		k := childIndex(n, r.pos<<shift)
		spare[next[k]] = r
		next[k]++
	}
	from := 0
	for k, to := range next[:len(n.children)] {
		n.children[k] = build(t, spare[from:to], refs[from:to], shift+branchBits(n), copyOf)
		from = to
	}
	return n
}
