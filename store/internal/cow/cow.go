// Package cow has what the store's copy-on-write containers share.
package cow

import "slices"

// Owner identifies the container that may modify a node in place. Any other copies the node first.
// Owners are compared by address; the field keeps two of them from sharing one.
type Owner struct{ _ byte }

// Copy copies items into a slice with spare capacity. Doubling, as append does, would cost
// every key 20 bytes.
func Copy[T any](items []T) []T {
	return append(make([]T, 0, Capacity(len(items))), items...)
}

// Delete is slices.Delete, and frees the spare capacity once that is most of the slice.
func Delete[T any](items []T, from, to int) []T { return Trim(slices.Delete(items, from, to)) }

// Trim returns items, or a Copy if they have far more capacity than that would.
func Trim[T any](items []T) []T {
	if cap(items) > 2*Capacity(len(items)) {
		return Copy(items)
	}
	return items
}

// Capacity returns the capacity that Copy allocates for n items.
func Capacity(n int) int { return n + n/4 + 1 }

// TextBytes estimates the allocation for a string of n bytes, by the step of the allocator's smaller size classes.
func TextBytes(n int) int { return (n + 15) &^ 15 }
