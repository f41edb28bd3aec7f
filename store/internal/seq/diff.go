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
