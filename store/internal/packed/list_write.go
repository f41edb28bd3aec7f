package packed

import (
	"slices"
	"strings"

	"coordd/store/internal/cow"
)

// mutable returns group g, after copying its table of blocks if l does not own it.
func (l *List) mutable(g int) *group {
	at := &l.groups[g]
	if at.owner != l.owner {
		at.owner, at.blocks = l.owner, slices.Clone(at.blocks)
		for b := range at.blocks {
			at.blocks[b].capacity = 0
		}
	}
	return at
}

// accepts reports whether a block of a List has room for v.
func (b Block) accepts(v Item) bool {
	const headBytes = 2
	size := len(b.text) + headBytes + len(v.Value) + TagLen(v.Tag)
	return !b.isLone() && !v.isLong() && b.n < blockItems && size <= blockBytes
}

// isLong reports whether an item needs a block of its own.
func (it Item) isLong() bool { return len(it.Value) > maxSharingItem }

// Insert adds a copy of v before item i, or at the end if i is Len.
func (l *List) Insert(i int, v Item) {
	switch {
	case !v.isLong():
		l.insert(i, v)
	case v.Tag == "":
		l.InsertNoCopy(i, strings.Clone(v.Value), 0)
	default:
		l.InsertNoCopy(i, v.Tag+v.Value, len(v.Tag))
	}
}

// InsertNoCopy is Insert for a string that l may keep: a tag of some length, and then the value.
func (l *List) InsertNoCopy(i int, text string, tagLength int) {
	v := Item{Value: text[tagLength:], Tag: text[:tagLength]}
	if !v.isLong() || v.Tag == "" {
		l.insert(i, v)
		return
	}
	l.insert(i, Item{Value: text})
	g, b, _ := l.find(i)
	l.groups[g].blocks[b].count = uint16(tagLength)
	l.tagBytes += TagLen(v.Tag)
}

// insert copies a short item into a block. It keeps a long one, which must have no tag.
func (l *List) insert(i int, v Item) {
	if l.n == 0 {
		l.groups = append(l.groups, group{owner: l.owner})
	}
	g, index := 0, 0
	if i > 0 {
		g, index = l.findGroup(i - 1)
		index++
	}
	at := l.mutable(g)
	b := at.insert(index, v, l.n/8)
	l.n++
	l.tagBytes += TagLen(v.Tag)
	if len(at.blocks) > groupBlocks {
		l.splitGroup(g, b)
	}
}

// insert adds v before item i, and returns its block. If that is at an end and must grow, it gets
// room for up to so many more items.
func (g *group) insert(i int, v Item, spare int) (b int) {
	index := 0
	if i > 0 {
		b, index = g.findBlock(i - 1)
		index++
	}
	if g.n == 0 || !g.blocks[b].accepts(v) {
		b, index = g.makeRoom(b, index, v)
	}
	g.n++
	if !g.isEnd(b) {
		spare = 0
	}
	if block := &g.blocks[b]; !block.isLone() {
		*block = block.withRoom(v, spare).Items().Insert(index, v)
	}
	return b
}

// isEnd reports whether block b may keep spare capacity, because a queue is pushed and popped there.
func (g *group) isEnd(b int) bool { return b == 0 || b == len(g.blocks)-1 }

// makeRoom returns another block and index for a position whose block does not accept v. A long v
// is already in that block.
func (g *group) makeRoom(b, index int, v Item) (_, _ int) {
	for index > 0 && index < g.blocks[b].Len() {
		cut := g.blocks[b].Len() / 2
		if v.isLong() {
			cut = index
		}
		g.splitBlock(b, cut)
		if index > cut {
			b, index = b+1, index-cut
		}
		if g.blocks[b].accepts(v) {
			return b, index
		}
	}
	if g.n > 0 {
		g.blocks[b] = g.blocks[b].Trimmed().Owning(0) // it is unlikely to change, and reads then copy nothing
	}
	if index > 0 {
		b++
		if b < len(g.blocks) && g.blocks[b].accepts(v) {
			return b, 0
		}
	}
	fresh := Open("\x00", 0)
	if v.isLong() {
		fresh = loneItem(v.Value)
	}
	g.blocks = slices.Insert(g.blocks, b, fresh)
	return b, 0
}

// splitBlock moves the items from cut on to a new block.
func (g *group) splitBlock(b, cut int) {
	items := g.blocks[b].Items()
	offset, _ := items.span(cut, cut)
	g.blocks[b] = joinItems(cut, items.text[items.body:offset], "")
	g.blocks = slices.Insert(g.blocks, b+1, joinItems(items.Len()-cut, items.text[offset:], ""))
}

// withRoom returns b with the capacity for v. If it must grow, it also gets that for up to so many more like it.
func (b Block) withRoom(v Item, spare int) Block {
	length := ItemLen(v.Value) + TagLen(v.Tag)
	if len(b.text)+length <= b.Capacity() {
		return b
	}
	items := min(1+spare, blockItems-b.Len(), (blockBytes-len(b.text))/length)
	return b.reallocate(len(b.text)+items*length, b.text)
}

// splitGroup splits a group whose block b is new. It is halved, except at the ends of the list, so that one
// that grows there has full groups.
func (l *List) splitGroup(g, b int) {
	blocks := l.groups[g].blocks
	cut := len(blocks) / 2
	switch {
	case g == 0 && b == 0:
		cut = len(blocks) / 16 // not 1, or alternating pushes and pops would shift the table of groups each time
	case g == len(l.groups)-1 && b == len(blocks)-1:
		cut = b
	}
	l.groups[g] = l.newGroup(blocks[:cut])
	l.groups = slices.Insert(l.groups, g+1, l.newGroup(blocks[cut:]))
}

// newGroup returns a group with a copy of a table of blocks.
func (l *List) newGroup(blocks []Block) group {
	g := group{owner: l.owner, blocks: slices.Clone(blocks)}
	for _, b := range blocks {
		g.n += b.Len()
	}
	return g
}

// Replace overwrites item i with a copy of v, and drops its tag.
func (l *List) Replace(i int, v string) (old string) {
	g, b, index := l.find(i)
	block := &l.mutable(g).blocks[b]
	switch {
	case block.isLone() && len(v) > maxSharingItem:
		old = block.lone().Value
		l.tagBytes -= TagLen(block.lone().Tag)
		*block = loneItem(strings.Clone(v))
	case !block.isLone() && len(v) <= maxSharingItem && len(block.text)+len(v) <= blockBytes+maxSharingItem:
		l.tagBytes -= TagLen(l.TagAt(i))
		*block, old = block.Items().Replace(index, v)
		if !l.groups[g].isEnd(b) {
			*block = block.Trimmed()
		}
	default:
		l.Insert(i, Item{Value: v}) // first, so that it is not at an end unless the old item was
		old = l.Remove(i + 1)
	}
	return old
}

// Remove deletes and returns item i.
func (l *List) Remove(i int) string {
	g, index := l.findGroup(i)
	v := l.removeIn(g, index)
	l.mergeGroups(g, g)
	return v
}

// removeIn deletes and returns item i of a group, which may then be empty.
func (l *List) removeIn(g, i int) string {
	l.n--
	l.tagBytes -= TagLen(l.tagIn(g, i))
	return l.mutable(g).remove(i)
}

// RemoveEach deletes the items at one or more descending indexes, and passes each to removed. Unlike a
// series of Removes, it passes the table of groups only once.
func (l *List) RemoveEach(descending []int, removed func(v string)) {
	last, index := l.findGroup(descending[0])
	g, start := last, descending[0]-index
	for _, i := range descending {
		for i < start {
			g--
			start -= l.groups[g].n
		}
		removed(l.removeIn(g, i-start))
	}
	l.mergeGroups(g, last)
}

// remove merges small neighbors, so that blocks are a quarter full on average.
func (g *group) remove(i int) (v string) {
	b, index := g.findBlock(i)
	g.n--
	switch block := &g.blocks[b]; {
	case block.isLone():
		v = block.lone().Value
		g.blocks = cow.Delete(g.blocks, b, b+1)
	case block.Len() == 1:
		v = block.Owning(0).Items().At(0) // it never changes again
		g.blocks = cow.Delete(g.blocks, b, b+1)
	default:
		*block, v = block.Items().Remove(index)
		if !g.isEnd(b) {
			*block = block.Trimmed()
		}
		g.mergeBlocks(b + 1)
	}
	g.mergeBlocks(b)
	return v
}

// mergeBlocks merges block b into the one before it, if both exist and are small.
func (g *group) mergeBlocks(b int) {
	if b == 0 || b >= len(g.blocks) {
		return
	}
	first, second := &g.blocks[b-1], &g.blocks[b]
	n, bytes := first.Len()+second.Len(), len(first.text)+len(second.text)
	if n > blockItems/2 || bytes > blockBytes/2 || first.isLone() || second.isLone() {
		return
	}
	*first = joinItems(n, first.text[first.body:], second.text[second.body:])
	g.blocks = cow.Delete(g.blocks, b, b+1)
}

// mergeGroups drops the empty groups from first to last, and merges the small ones with their neighbors.
func (l *List) mergeGroups(first, last int) {
	from, to := max(0, first-1), min(last+2, len(l.groups))
	end := from
	for g := from; g < to; g++ {
		switch {
		case l.groups[g].n == 0:
		case end > from && len(l.groups[end-1].blocks)+len(l.groups[g].blocks) <= groupBlocks/2:
			previous, next := l.mutable(end-1), l.mutable(g)
			previous.blocks = append(previous.blocks, next.blocks...)
			previous.n += next.n
		case end < g:
			l.groups[end] = l.groups[g]
			end++
		default:
			end++
		}
	}
	l.groups = cow.Delete(l.groups, end, to)
}

// Keep deletes all but [from, to).
func (l *List) Keep(from, to int) {
	if from >= to {
		l.groups, l.n, l.tagBytes = nil, 0, 0
		return
	}
	if l.tagBytes > 0 {
		l.forgetTags(0, from)
		l.forgetTags(to, l.n)
	}
	if to < l.n {
		g, last := l.findGroup(to - 1)
		l.mutable(g).keep(0, last+1)
		l.groups, l.n = cow.Delete(l.groups, g+1, len(l.groups)), to
	}
	if from > 0 {
		g, first := l.findGroup(from)
		at := l.mutable(g)
		at.keep(first, at.n)
		l.groups, l.n = cow.Delete(l.groups, 0, g), to-from
	}
}

// keep is Keep for a range that is not empty.
func (g *group) keep(from, to int) {
	first, start := g.findBlock(from)
	last, end := g.findBlock(to - 1)
	if block := &g.blocks[last]; end+1 < block.Len() {
		*block = block.Items().Keep(0, end+1, nil)
	}
	if block := &g.blocks[first]; start > 0 {
		*block = block.Items().Keep(start, block.Len(), nil)
	}
	g.blocks = cow.Delete(g.blocks, last+1, len(g.blocks))
	g.blocks = cow.Delete(g.blocks, 0, first)
	g.n = to - from
}
