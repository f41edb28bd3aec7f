package store

import "coordd/store/internal/packed"

// Item is an element of a list with its tag: up to 512 bytes that are stored, copied and removed with
// the element, but that no other read of the list shows. Tags need feature version 9.
type Item = packed.Item

// HasTags reports whether any element has a tag. It charges nothing.
func (l *List) HasTags() bool {
	switch {
	case l == nil:
		return false
	case l.isPacked():
		return l.packed.Items().HasTags()
	}
	return l.items.TagBytes() > 0
}

// TagAt returns the tag of element i, or "".
func (l *List) TagAt(i int) string {
	if l.isPacked() {
		return l.packed.Items().TagAt(i)
	}
	return l.items.TagAt(i)
}

// RangeItems is Range with the tags.
func (l *List) RangeItems(from, to int, f func(Item) bool) {
	if l != nil {
		l.eachItem(from, to, func(item Item) bool {
			l.account.Visit(len(item.Value))
			return f(item)
		})
	}
}

// RangeTags visits the tags of [from, to) until f returns false. The size of the elements costs nothing.
func (l *List) RangeTags(from, to int, f func(tag string) bool) {
	if l != nil {
		l.eachItem(from, to, func(item Item) bool {
			l.account.Visit(0)
			return f(item.Tag)
		})
	}
}

// eachItem is RangeItems without the charge.
func (l *List) eachItem(from, to int, f func(Item) bool) {
	if l.isPacked() {
		l.packed.Items().EachItem(from, to, f)
	} else {
		l.items.EachItem(from, to, f)
	}
}
