package seq

// DiffSorted compares two versions of a sorted sequence. It skips the chunks that they share, and
// calls f in order with both versions of every other item. One may be nil, or both equal.
func DiffSorted[T any](from, to *Seq[T], before func(x, y T) bool, f func(old, now *T)) {
	a, b := from.chunks, to.chunks
	var x, y []T
	for {
		if len(x) == 0 && len(a) > 0 {
			x, a = a[0].items, a[1:]
		}
		if len(y) == 0 && len(b) > 0 {
			y, b = b[0].items, b[1:]
		}
		switch {
		case len(x) == 0 && len(y) == 0:
			return
		case len(x) == len(y) && &x[0] == &y[0]:
			x, y = nil, nil
		case len(y) == 0 || len(x) > 0 && before(x[0], y[0]):
			f(&x[0], nil)
			x = x[1:]
		case len(x) == 0 || before(y[0], x[0]):
			f(nil, &y[0])
			y = y[1:]
		default:
			f(&x[0], &y[0])
			x, y = x[1:], y[1:]
		}
	}
}

// Splices reports the edits that turn a into b, from the front: at index from, remove so many
// items and insert b's items [from, to). It skips the chunks that the two share.
func Splices(a, b *Seq[string], splice func(from, to, removed int)) {
	starts, n := make(map[*string]int, len(a.chunks)), 0
	for _, p := range a.chunks {
		starts[&p.items[0]] = n
		n += len(p.items)
	}
	i, j := 0, 0 // a[:i] has become b[:j]
	gap := func(endA, endB int) {
		for n := 0; n < ChunkSize && i < endA && j < endB && At(a, i) == At(b, j); n++ {
			i, j = i+1, j+1
		}
		for n := 0; n < ChunkSize && i < endA && j < endB && At(a, endA-1) == At(b, endB-1); n++ {
			endA, endB = endA-1, endB-1
		}
		splice(j, endB, endA-i)
	}
	n = 0
	for _, p := range b.chunks {
		if start, shared := starts[&p.items[0]]; shared && start >= i {
			gap(start, n)
			i, j = start+len(p.items), n+len(p.items)
		}
		n += len(p.items)
	}
	gap(a.n, b.n)
}
