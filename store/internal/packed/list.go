package packed

import (
	"iter"
	"slices"

	"coordd/store/internal/cow"
)

// An edit walks and moves the bytes of one block, and shifts the blocks of one group.
const (
	blockItems  = 63 // with the count, 64 records of one length would just miss a size class
	blockBytes  = 1024
	groupBlocks = 127 // with the allocator's header, 128 would just miss a size class
	// maxSharingItem is the longest item that shares a block. A longer one gains nothing from that.
	maxSharingItem = 256
)

// List is a copy-on-write sequence of strings of any length, in blocks of Items like Redis's quicklist.
// The zero value is empty. Indexes must be in range, and "to" is exclusive.
//
// The boundaries of its blocks depend on history, so no reply may depend on them.
type List struct {
	groups   []group // none is empty
	n        int
	tagBytes int
	owner    *cow.Owner
}

// group and its blocks are edited in place only by its owner.
type group struct {
	owner  *cow.Owner
	blocks []Block // none is empty
	n      int     // items
}

// loneItem returns a block whose text is just v, which is neither copied nor ever changed.
func loneItem(v string) Block { return Block{text: v, n: 1} }

func (b Block) isLone() bool { return b.body == 0 }

// lone returns the item of such a block. Its count is the length of a tag that begins its text.
func (b Block) lone() Item { return Item{Value: b.text[b.count:], Tag: b.text[:b.count]} }

// Len returns the number of items.
func (l *List) Len() int { return l.n }

// Clone copies the table of groups. Both lists can be modified afterwards.
func (l *List) Clone() List {
	l.owner = new(cow.Owner)
	return List{groups: slices.Clone(l.groups), n: l.n, tagBytes: l.tagBytes, owner: new(cow.Owner)}
}

// ReadOnly returns a shallow copy for reading, which is valid until l is modified. It may run beside Clone.
func (l *List) ReadOnly() List { return List{groups: l.groups, n: l.n, tagBytes: l.tagBytes} }

// findGroup returns the group of item i, and the item's index there. It starts at the nearer end.
func (l *List) findGroup(i int) (g, index int) {
	if i < l.n/2 {
		for ; i >= l.groups[g].n; g++ {
			i -= l.groups[g].n
		}
		return g, i
	}
	g = len(l.groups)
	for i -= l.n; i < 0; i += l.groups[g].n {
		g--
	}
	return g, i
}

// findBlock is findGroup within a group.
func (g *group) findBlock(i int) (b, index int) {
	if i < g.n/2 {
		for ; i >= g.blocks[b].Len(); b++ {
			i -= g.blocks[b].Len()
		}
		return b, i
	}
	b = len(g.blocks)
	for i -= g.n; i < 0; i += g.blocks[b].Len() {
		b--
	}
	return b, i
}

// find returns the group and block of item i, and its index in that block.
func (l *List) find(i int) (g, b, index int) {
	g, i = l.findGroup(i)
	b, index = l.groups[g].findBlock(i)
	return g, b, index
}

// At returns item i.
func (l *List) At(i int) string {
	g, b, index := l.find(i)
	block := l.groups[g].blocks[b]
	if block.isLone() {
		return block.lone().Value
	}
	return block.Items().At(index)
}

// Each visits [from, to) until f returns false.
func (l *List) Each(from, to int, f func(v string) bool) {
	l.eachBlock(from, to, func(block Block, start, end int) bool {
		if block.isLone() {
			return f(block.lone().Value)
		}
		return block.Items().Each(start, end, f)
	})
}

// eachBlock visits the blocks of the items [from, to), each with the range of those in it, until f returns false.
func (l *List) eachBlock(from, to int, f func(block Block, start, end int) bool) {
	if from >= to {
		return
	}
	g, b, start := l.find(from)
	for left := to - from; left > 0; start = 0 {
		if b == len(l.groups[g].blocks) {
			g, b = g+1, 0
		}
		block := l.groups[g].blocks[b]
		end := min(block.Len(), start+left)
		if !f(block, start, end) {
			return
		}
		left -= end - start
		b++
	}
}

// EachBack is Each from the end.
func (l *List) EachBack(from, to int, f func(v string) bool) {
	if from >= to {
		return
	}
	g, b, last := l.find(to - 1)
	for left := to - from; left > 0; last = blockItems {
		if b < 0 {
			g--
			b = len(l.groups[g].blocks) - 1
		}
		block := l.groups[g].blocks[b]
		end := min(block.Len(), last+1)
		start := max(0, end-left)
		var more bool
		if block.isLone() {
			more = f(block.lone().Value)
		} else {
			more = block.Items().EachBack(start, end, f)
		}
		if !more {
			return
		}
		left -= end - start
		b--
	}
}

// Compare is Items.Compare.
func (l *List) Compare(v string, fromEnd bool, f func(equal bool) bool) {
	record := recordWithin(maxSharingItem, v)
	for g := range inOrder(l.groups, fromEnd) {
		for block := range inOrder(g.blocks, fromEnd) {
			var more bool
			if block.isLone() {
				more = f(block.lone().Value == v)
			} else {
				more = block.Items().compare(record, fromEnd, f)
			}
			if !more {
				return
			}
		}
	}
}

func inOrder[T any](all []T, backward bool) iter.Seq[T] {
	return func(yield func(T) bool) {
		for i := range all {
			if backward {
				i = len(all) - 1 - i
			}
			if !yield(all[i]) {
				return
			}
		}
	}
}
