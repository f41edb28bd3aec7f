// Package dict implements a copy-on-write map with string keys, ordered by their hashes.
// It holds the members of large sets, hashes and sorted sets.
//
// Operations are functions for the reason given in package trie.
package dict

import (
	"slices"
	"strings"

	"coordd/store/internal/cow"
	"coordd/store/internal/trie"
)

// Dict maps strings to Vs. The zero value is empty.
type Dict[V any] struct {
	pairs    trie.Trie[Pair[V], *Pair[V]]
	keyBytes int
}

// Pair is a key with its value.
type Pair[V any] struct {
	Value V // first, because a trailing struct{} would take up space
	Key   string
}

// Name implements trie.Named.
func (p *Pair[V]) Name() string { return p.Key }

// Precedes reports whether Each visits a key before another.
func Precedes(key, other string) bool {
	a, b := trie.Hash(key), trie.Hash(other)
	return a < b || a == b && key < other
}

// Clone copies d in O(1). Both maps can be modified afterwards.
func Clone[V any](d *Dict[V]) Dict[V] { return Dict[V]{trie.Clone(&d.pairs), d.keyBytes} }

// ReadOnly returns a shallow copy for reading, which is valid until d is modified. It may run beside Clone.
func ReadOnly[V any](d *Dict[V]) Dict[V] { return Dict[V]{trie.ReadOnly(&d.pairs), d.keyBytes} }

// Len returns the number of keys.
func Len[V any](d *Dict[V]) int { return trie.Len(&d.pairs) }

// KeyBytes returns the sum of cow.TextBytes for all keys.
func KeyBytes[V any](d *Dict[V]) int { return d.keyBytes }

// Get returns the value of key.
func Get[V any](d *Dict[V], key string) (v V, ok bool) {
	if p := Find(d, key); p != nil {
		return p.Value, true
	}
	return v, false
}

// Find returns a pair for reading, or nil. The pointer is valid until d is modified.
func Find[V any](d *Dict[V], key string) *Pair[V] {
	if Len(d) == 0 {
		return nil
	}
	return trie.Get(&d.pairs, trie.Hash(key), key)
}

// At is Find by rank, which must be in range.
func At[V any](d *Dict[V], rank int) *Pair[V] { return trie.At(&d.pairs, rank) }

// Ref returns a pair whose value may be modified, or nil. The pointer is valid until d is
// modified or cloned.
func Ref[V any](d *Dict[V], key string) *Pair[V] { return trie.Ref(&d.pairs, trie.Hash(key), key) }

// Set maps key to v. It copies a new key, so key may alias a buffer.
func Set[V any](d *Dict[V], key string, v V) (added bool) {
	pos := trie.Hash(key)
	if p := trie.Ref(&d.pairs, pos, key); p != nil {
		p.Value = v
		return false
	}
	key = strings.Clone(key)
	d.keyBytes += cow.TextBytes(len(key))
	return trie.Put(&d.pairs, pos, key, Pair[V]{v, key})
}

// SetNoCopy is Set for a key that d may keep.
func SetNoCopy[V any](d *Dict[V], key string, v V) (added bool) {
	added = trie.Put(&d.pairs, trie.Hash(key), key, Pair[V]{v, key})
	if added {
		d.keyBytes += cow.TextBytes(len(key))
	}
	return added
}

// Delete removes key and reports whether it was present.
func Delete[V any](d *Dict[V], key string) bool {
	_, found := Take(d, key)
	return found
}

// Take is Delete that also returns the value.
func Take[V any](d *Dict[V], key string) (v V, found bool) {
	if Len(d) == 0 {
		return v, false
	}
	pos := trie.Hash(key)
	p := trie.Get(&d.pairs, pos, key)
	if p == nil {
		return v, false
	}
	v = p.Value
	trie.Remove(&d.pairs, pos, key)
	d.keyBytes -= cow.TextBytes(len(key))
	return v, true
}

// DeleteAll removes keys, which must be present. Their cache misses overlap.
func DeleteAll[V any](d *Dict[V], keys []string) {
	var positions [trie.MaxPrefetch]uint64
	for some := range slices.Chunk(keys, len(positions)) {
		for i, key := range some {
			positions[i] = trie.Hash(key)
		}
		trie.Prefetch(&d.pairs, positions[:len(some)])
		for i, key := range some {
			trie.Remove(&d.pairs, positions[i], key)
			d.keyBytes -= cow.TextBytes(len(key))
		}
	}
}

// DeleteFunc removes the keys for which del returns true.
func DeleteFunc[V any](d *Dict[V], del func(key string, v V) bool) {
	trie.RemoveFunc(&d.pairs, func(p *Pair[V]) bool {
		deleted := del(p.Key, p.Value)
		if deleted {
			d.keyBytes -= cow.TextBytes(len(p.Key))
		}
		return deleted
	})
}

// Each visits all keys until f returns false.
func Each[V any](d *Dict[V], f func(key string, v V) bool) {
	trie.Ascend(&d.pairs, 0, func(_ uint64, p *Pair[V]) bool { return f(p.Key, p.Value) })
}

// Scan visits about count keys from cursor on. It returns the next cursor, or 0 at the end.
func Scan[V any](d *Dict[V], cursor uint64, count int, f func(key string, v V)) (next uint64) {
	return trie.Scan(&d.pairs, cursor, 1<<trie.PositionBits, count, func(p *Pair[V]) { f(p.Key, p.Value) })
}

// Diff reports the changes that turn a into b, and skips what the two share. The value of
// a removed key is zero.
func Diff[V comparable](a, b *Dict[V], f func(key string, v V, present bool)) {
	trie.Diff(&a.pairs, &b.pairs, func(old, now *Pair[V]) bool {
		if now == nil {
			var zero V
			f(old.Key, zero, false)
		} else if old == nil || old.Value != now.Value {
			f(now.Key, now.Value, true)
		}
		return true
	})
}
