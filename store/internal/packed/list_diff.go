package packed

import "unsafe"

// run is a group or a block. Two versions of a list share a run if they have the same address for it.
type run struct {
	address unsafe.Pointer
	items   int
}

// Splices reports the edits that turn a into b, from the front: at index from, remove so many
// items and insert b's items [from, to). It skips the blocks that the two share.
func Splices(a, b *List, splice func(from, to, removed int)) {
	starts, n := map[run]int{}, 0
	a.eachRun(b, func(r run) {
		starts[r] = n
		n += r.items
	})
	i, j := 0, 0 // a[:i] has become b[:j]
	same := func(inA, inB int) bool { return a.At(inA) == b.At(inB) && a.TagAt(inA) == b.TagAt(inB) }
	gap := func(endA, endB int) {
		for n := 0; n < blockItems && i < endA && j < endB && same(i, j); n++ {
			i, j = i+1, j+1
		}
		for n := 0; n < blockItems && i < endA && j < endB && same(endA-1, endB-1); n++ {
			endA, endB = endA-1, endB-1
		}
		splice(j, endB, endA-i)
	}
	n = 0
	b.eachRun(a, func(r run) {
		if start, shared := starts[r]; shared && start >= i {
			gap(start, n)
			i, j = start+r.items, n+r.items
		}
		n += r.items
	})
	gap(a.n, b.n)
}

// eachRun visits the groups that l shares with other, and the blocks of the remaining ones.
func (l *List) eachRun(other *List, f func(run)) {
	shared := make(map[*Block]bool, len(other.groups))
	for _, g := range other.groups {
		shared[&g.blocks[0]] = true
	}
	for _, g := range l.groups {
		if shared[&g.blocks[0]] {
			f(run{unsafe.Pointer(&g.blocks[0]), g.n})
			continue
		}
		for _, b := range g.blocks {
			f(run{unsafe.Pointer(unsafe.StringData(b.text)), b.Len()})
		}
	}
}
