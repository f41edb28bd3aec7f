package packed

// Item is an element of a list with its tag, which comparisons and plain reads pass over. Most have none.
//
// A tag precedes the record of its element, as tagMark and a string.
type Item struct{ Value, Tag string }

// MaxTag is the length of the longest tag. An empty block has room for it beside any item that shares blocks.
const MaxTag = 512

// tagMark is a varint with a needless last byte, so no other record begins with it.
const tagMark = "\x80\x00"

// TagLen returns how many bytes a tag adds to a record.
func TagLen(tag string) int {
	switch {
	case tag == "":
		return 0
	case len(tag) <= MaxWord:
		return len(tagMark) + 1 + len(tag)
	}
	return len(tagMark) + 2 + len(tag)
}

// Append appends the record of an item.
func (it Item) Append(b []byte) []byte {
	if it.Tag != "" {
		b = AppendString(append(b, tagMark...), it.Tag)
	}
	return AppendItem(b, it.Value)
}

// tag reads the tag of the next record, if that has one.
func (r *Reader) tag() string {
	if r.Text[r.Offset] != tagMark[0] || r.Text[r.Offset+1] != tagMark[1] {
		return ""
	}
	r.Offset += len(tagMark)
	return r.Next()
}

// TagAt returns the tag of item i.
func (s Items) TagAt(i int) string {
	r := Reader{s.text, skipItems(s.text, int(s.body), i)}
	return s.stable(r.tag())
}

// EachItem is Each with the tags.
func (s Items) EachItem(from, to int, f func(Item) bool) bool {
	if from >= to {
		return true
	}
	for r := s.reader(from, to); r.More(); {
		tag := r.tag()
		if !f(Item{r.next(), tag}) {
			return false
		}
	}
	return true
}

// HasTags reports whether any item has a tag.
func (s Items) HasTags() bool {
	for r := (Reader{s.text, int(s.body)}); r.More(); r.Offset = skipItem(r.Text, r.Offset) {
		if r.tag() != "" {
			return true
		}
	}
	return false
}

// TagBytes returns the sum of TagLen over all items.
func (l *List) TagBytes() int { return l.tagBytes }

// TagAt returns the tag of item i.
func (l *List) TagAt(i int) string {
	g, index := l.findGroup(i)
	return l.tagIn(g, index)
}

// tagIn returns the tag of item i of a group.
func (l *List) tagIn(g, i int) string {
	if l.tagBytes == 0 {
		return ""
	}
	b, index := l.groups[g].findBlock(i)
	block := l.groups[g].blocks[b]
	if block.isLone() {
		return block.lone().Tag
	}
	return block.Items().TagAt(index)
}

// EachItem is Each with the tags.
func (l *List) EachItem(from, to int, f func(Item) bool) {
	l.eachBlock(from, to, func(block Block, start, end int) bool {
		if block.isLone() {
			return f(block.lone())
		}
		return block.Items().EachItem(start, end, f)
	})
}

// forgetTags deducts the tags of [from, to), which are about to be removed.
func (l *List) forgetTags(from, to int) {
	l.EachItem(from, to, func(it Item) bool {
		l.tagBytes -= TagLen(it.Tag)
		return true
	})
}
