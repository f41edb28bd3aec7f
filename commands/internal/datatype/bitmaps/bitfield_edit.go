package bitmaps

import (
	"cmp"
	"slices"
	"sort"

	"coordd/commands/core"
	"coordd/store"
)

// fieldEdit is a working copy of the bytes that a BITFIELD touches, as sorted, disjoint
// windows. Steps see each other's writes, and the key changes once.
type fieldEdit []window

type window struct {
	from, to int // byte offsets in the string
	bytes    []byte
}

// newFieldEdit copies from v, padded with zero bytes to at least size.
func newFieldEdit(v store.StringValue, steps []fieldStep, size int) fieldEdit {
	size = max(size, v.Len())
	windows := make(fieldEdit, 0, len(steps))
	for _, s := range steps {
		if from := s.offset / 8; from < size {
			windows = append(windows, window{from: from, to: min(s.end(), size)})
		}
	}
	slices.SortFunc(windows, func(a, b window) int { return cmp.Compare(a.from, b.from) })
	const maxGap = 64 // bytes; copying these is cheaper than another patch
	merged := windows[:0]
	for _, w := range windows {
		if last := len(merged) - 1; last >= 0 && w.from <= merged[last].to+maxGap {
			merged[last].to = max(merged[last].to, w.to)
		} else {
			merged = append(merged, w)
		}
	}
	for i, w := range merged {
		merged[i].bytes = make([]byte, w.to-w.from)
		copy(merged[i].bytes, v.Slice(w.from, w.to))
	}
	return merged
}

// bytesOf returns the copy from a step's first byte on, or nil beyond the string's end.
func (e fieldEdit) bytesOf(s fieldStep) []byte {
	first := s.offset / 8
	i := sort.Search(len(e), func(i int) bool { return e[i].to > first })
	if i == len(e) {
		return nil
	}
	return e[i].bytes[first-e[i].from:]
}

func (e fieldEdit) patches() []store.Patch {
	patches := make([]store.Patch, len(e))
	for i, w := range e {
		patches[i] = store.Patch{Offset: w.from, Data: core.UnsafeString(w.bytes)}
	}
	return patches
}
