package store

import "iter"

// sampling finds the mean size of a collection's elements from a limited number of them.
type sampling struct {
	most int
	// spread takes them from all parts of an ordered collection, where old and new elements can differ
	// greatly. Otherwise they are the first, on which the reply of MEMORY USAGE depends.
	spread bool

	seen, bytes int
}

// spreadSample is for node-local estimates.
func spreadSample(most int) sampling { return sampling{most: most, spread: true} }

// stride returns one in how many parts of a collection to look at.
func (n *sampling) stride(elements int) int {
	if !n.spread || elements <= n.most {
		return 1
	}
	return (elements-1)/n.most + 1
}

// ranges yields the ranges [from, to) of indexes to look at.
func (n *sampling) ranges(elements int) iter.Seq2[int, int] {
	length := 128
	stride := n.stride(elements)
	if stride == 1 {
		length = elements
	}
	return func(yield func(from, to int) bool) {
		for from := 0; from < elements && yield(from, min(from+length, elements)); from += length * stride {
		}
	}
}

// add counts an element, and reports whether another is wanted.
func (n *sampling) add(bytes int) bool {
	n.seen++
	n.bytes += bytes
	return n.seen < n.most
}

// of returns the bytes of so many elements.
func (n *sampling) of(elements int) int64 {
	if n.seen == 0 {
		return 0
	}
	return int64(float64(n.bytes) / float64(n.seen) * float64(elements))
}
