package seq

import (
	"slices"

	"coordd/store/internal/cow"
)

// mutable returns chunk p, after copying it if q does not own it.
func mutable[T any](q *Seq[T], p int) *chunk[T] {
	c := &q.chunks[p]
	if c.owner != q.owner {
		c.items = append(make([]T, 0, cap(c.items)), c.items...)
		c.owner = q.owner
	}
	return c
}

// Replace overwrites the item at a cursor.
func Replace[T any](q *Seq[T], at Cursor, v T) (old T) {
	items := mutable(q, at.chunk).items
	old, items[at.off] = items[at.off], v
	return old
}

// Insert adds v before a cursor.
func Insert[T any](q *Seq[T], at Cursor, v T) {
	at = reserve(q, at)
	c := mutable(q, at.chunk)
	c.items = slices.Insert(c.items, at.off, v)
	resized(q, at.chunk, 1)
}

// resized accounts for items added to or removed from a chunk.
func resized[T any](q *Seq[T], p, by int) {
	q.n += by
	if b := p / blockChunks; b < len(q.blocks) {
		q.blocks[b] += by
	}
}

// recount rebuilds the blocks after chunks from p on were added, removed or moved.
func recount[T any](q *Seq[T], p int) {
	q.blocks = q.blocks[:p/blockChunks]
	for p -= p % blockChunks; p+blockChunks <= len(q.chunks); p += blockChunks {
		q.blocks = append(q.blocks, itemsIn(q.chunks[p:p+blockChunks]))
	}
}

// reserve makes space for one item at a cursor, and returns the adjusted cursor. A full chunk
// is halved, except at the ends, so that a list that grows there has full chunks.
func reserve[T any](q *Seq[T], at Cursor) Cursor {
	switch {
	case len(q.chunks) == 0:
		q.chunks = append(q.chunks, chunk[T]{owner: q.owner})
	case len(q.chunks[at.chunk].items) < ChunkSize:
	case at.off == ChunkSize && at.chunk == len(q.chunks)-1:
		addChunk(q, at.chunk+1, nil)
		recount(q, at.chunk)
		return Cursor{at.chunk + 1, 0}
	case at == Cursor{} && len(q.chunks) > 1 && len(q.chunks[1].items) < ChunkSize:
		first, second := mutable(q, 0), mutable(q, 1)
		cut := len(second.items) // the items from here on fill the second chunk
		second.items = slices.Insert(second.items, 0, first.items[cut:]...)
		first.items = slices.Delete(first.items, cut, ChunkSize)
	default:
		left := mutable(q, at.chunk)
		cut := ChunkSize / 2
		if at == (Cursor{}) {
			// Not 0, or alternating pushes and pops would shift the whole table each time.
			cut = ChunkSize / 16
		}
		addChunk(q, at.chunk+1, left.items[cut:])
		left = &q.chunks[at.chunk] // the table may have moved
		left.items = slices.Delete(left.items, cut, ChunkSize)
		recount(q, at.chunk)
		if at.off > cut {
			return Cursor{at.chunk + 1, at.off - cut}
		}
	}
	return at
}

// addChunk puts a chunk with a copy of items into the table.
func addChunk[T any](q *Seq[T], p int, items []T) {
	fresh := append(make([]T, 0, ChunkSize), items...)
	q.chunks = slices.Insert(q.chunks, p, chunk[T]{q.owner, fresh})
}

// Remove deletes and returns the item at a cursor. It merges small neighbours, so that chunks
// are a quarter full on average.
func Remove[T any](q *Seq[T], at Cursor) T {
	c := mutable(q, at.chunk)
	v := c.items[at.off]
	c.items = cow.Delete(c.items, at.off, at.off+1)
	resized(q, at.chunk, -1)
	if len(c.items) == 0 {
		q.chunks = cow.Delete(q.chunks, at.chunk, at.chunk+1)
		recount(q, at.chunk)
		return v
	}
	first := max(0, at.chunk-1)
	for p := first; p <= at.chunk && p+1 < len(q.chunks); p++ {
		next := q.chunks[p+1].items
		if len(q.chunks[p].items)+len(next) <= ChunkSize/2 {
			c := mutable(q, p)
			c.items = append(c.items, next...)
			q.chunks = cow.Delete(q.chunks, p+1, p+2)
			recount(q, p)
			break
		}
	}
	return v
}

// Delete drops [from, to), which must not be empty.
func Delete[T any](q *Seq[T], from, to int) {
	// Whole chunks go at once. Remove then merges those at the two ends.
	if first, last := Seek(q, from).chunk+1, Seek(q, to-1).chunk; first < last {
		dropped := itemsIn(q.chunks[first:last])
		q.chunks = cow.Delete(q.chunks, first, last)
		recount(q, first)
		q.n, to = q.n-dropped, to-dropped
	}
	for ; to > from; to-- {
		Remove(q, Seek(q, to-1))
	}
}
