// Package seq implements a copy-on-write sequence: the ranks of a sorted set, and other sorted indexes.
//
// Items are stored in chunks. Access to either end is O(1). Access by index walks the blocks
// (about 120 for a million items) and the chunks of one block. Chunk boundaries depend on
// history, so no reply may depend on them.
//
// Operations are functions for the reason given in package trie.
package seq

import (
	"iter"
	"slices"
	"sort"

	"coordd/store/internal/cow"
)

// ChunkSize is the most items in a chunk. With the allocator's header, 128 would just miss
// the size classes.
const ChunkSize = 127

// blockChunks is the number of chunks that a search by rank skips at once.
const blockChunks = 64

// Seq is a sequence of Ts. The zero value is empty.
type Seq[T any] struct {
	chunks []chunk[T] // none is empty
	blocks []int      // item counts of each full run of blockChunks chunks
	n      int
	owner  *cow.Owner
}

// chunk is modified in place only by its owner.
type chunk[T any] struct {
	owner *cow.Owner
	items []T
}

// Cursor addresses an item, or the end, until the sequence is modified. The zero value is the front.
type Cursor struct{ chunk, off int }

// Of returns a sequence that takes over items as one chunk. With more than ChunkSize items it
// must not be modified.
func Of[T any](items []T) Seq[T] {
	if len(items) == 0 {
		return Seq[T]{}
	}
	return Seq[T]{chunks: []chunk[T]{{items: items}}, n: len(items)}
}

// Len returns the number of items.
func Len[T any](q *Seq[T]) int { return q.n }

// Owner returns q's identity, which Clone changes. Items that are pointers can use it for their
// own copy-on-write.
func Owner[T any](q *Seq[T]) *cow.Owner { return q.owner }

// Clone copies the table of chunks. Both sequences can be modified afterwards.
func Clone[T any](q *Seq[T]) Seq[T] {
	c := Seq[T]{chunks: slices.Clone(q.chunks), blocks: slices.Clone(q.blocks), n: q.n, owner: new(cow.Owner)}
	q.owner = new(cow.Owner)
	return c
}

// ReadOnly returns a shallow copy for reading, which is valid until q is modified. It may run beside Clone.
func ReadOnly[T any](q *Seq[T]) Seq[T] { return Seq[T]{chunks: q.chunks, blocks: q.blocks, n: q.n} }

// Seek returns the cursor for an index in [0, Len].
func Seek[T any](q *Seq[T], i int) Cursor {
	if end := End(q); q.n-i <= end.off {
		return Cursor{end.chunk, end.off - (q.n - i)}
	}
	p := 0
	for _, size := range q.blocks {
		if i < size {
			break
		}
		i, p = i-size, p+blockChunks
	}
	for ; i >= len(q.chunks[p].items); p++ {
		i -= len(q.chunks[p].items)
	}
	return Cursor{p, i}
}

// Index is the inverse of Seek.
func Index[T any](q *Seq[T], at Cursor) int {
	i, block := at.off, at.chunk/blockChunks
	for _, size := range q.blocks[:block] {
		i += size
	}
	return i + itemsIn(q.chunks[block*blockChunks:at.chunk])
}

func itemsIn[T any](chunks []chunk[T]) (n int) {
	for p := range chunks {
		n += len(chunks[p].items)
	}
	return n
}

// At returns the item at index i.
func At[T any](q *Seq[T], i int) T { return Get(q, Seek(q, i)) }

// Get returns the item at a cursor other than End.
func Get[T any](q *Seq[T], at Cursor) T { return q.chunks[at.chunk].items[at.off] }

// Before returns the item that precedes a cursor, if there is one.
func Before[T any](q *Seq[T], at Cursor) (v T, ok bool) {
	if at.off > 0 {
		return q.chunks[at.chunk].items[at.off-1], true
	}
	if at.chunk == 0 {
		return v, false
	}
	items := q.chunks[at.chunk-1].items
	return items[len(items)-1], true
}

// Chunks yields all items for reading, a slice at a time.
func Chunks[T any](q *Seq[T]) iter.Seq[[]T] {
	return func(yield func([]T) bool) {
		for i := range q.chunks {
			if !yield(q.chunks[i].items) {
				return
			}
		}
	}
}

// Search returns the first item for which before is false, or End. The items for which it is
// true must come first.
func Search[T any](q *Seq[T], before func(T) bool) Cursor {
	p := sort.Search(len(q.chunks), func(p int) bool {
		items := q.chunks[p].items
		return !before(items[len(items)-1])
	})
	if p == len(q.chunks) {
		return End(q)
	}
	items := q.chunks[p].items
	return Cursor{p, sort.Search(len(items), func(i int) bool { return !before(items[i]) })}
}

// End returns the cursor after the last item.
func End[T any](q *Seq[T]) Cursor {
	if len(q.chunks) == 0 {
		return Cursor{}
	}
	last := len(q.chunks) - 1
	return Cursor{last, len(q.chunks[last].items)}
}

// Each visits [from, to) until f returns false.
func Each[T any](q *Seq[T], from, to int, f func(T) bool) {
	if from >= to {
		return
	}
	at, left := Seek(q, from), to-from
	for p := at.chunk; left > 0; p++ {
		items := q.chunks[p].items[at.off:]
		items = items[:min(left, len(items))]
		for i := range items {
			if !f(items[i]) {
				return
			}
		}
		left -= len(items)
		at.off = 0
	}
}

// EachBack visits [from, to) from its end until f returns false.
func EachBack[T any](q *Seq[T], from, to int, f func(T) bool) {
	if from >= to {
		return
	}
	at, left := Seek(q, to-1), to-from
	items := q.chunks[at.chunk].items[:at.off+1]
	for p := at.chunk; left > 0; left -= len(items) {
		if p != at.chunk {
			items = q.chunks[p].items
		}
		items = items[max(0, len(items)-left):]
		for i := len(items) - 1; i >= 0; i-- {
			if !f(items[i]) {
				return
			}
		}
		p--
	}
}
