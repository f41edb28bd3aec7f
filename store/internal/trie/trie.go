// Package trie implements a copy-on-write table ordered by position and name. It holds the
// keyspace, large collections and the pages of large strings.
//
// Positions are hashes, so the items of a leaf are spread evenly and a lookup interpolates.
// At a million keys that takes less than half the time of a B-tree, whose binary search
// mispredicts and misses the cache at each level. The shape of a trie depends on its history,
// but its contents and their order do not.
//
// Operations are functions because Go compiles the methods of a generic type again in every
// package that can reach the type, even through unexported fields.
package trie

import (
	"math/bits"
	"slices"
	"sort"

	"github.com/cespare/xxhash/v2"

	"coordd/store/internal/cow"
)

// PositionBits is the width of a position. It keeps SCAN cursors exact as doubles.
const PositionBits = 53

const rootShift = 64 - PositionBits

// Hash returns a position for a name. Snapshots and the order of replies depend on it.
func Hash(name string) uint64 { return xxhash.Sum64String(name) >> rootShift }

// Node sizes, chosen by benchmark. A wide top saves a keyspace cache misses, but would give
// a collection of a few hundred members a leaf for each.
const (
	leafMax    = 128 // a leaf with more items becomes a branch
	leafMin    = 32  // a branch with no more items becomes a leaf
	fanout     = 16
	wideFanout = 128
	wideBits   = 14 // the hash slot, in the position of a key
)

// Trie is a table of Vs. The zero value is empty.
type Trie[V any, P Named[V]] struct {
	root  *node[V, P]
	owner *cow.Owner
	wide  bool // wideFanout for the first wideBits
}

// Named is a pointer to an item, which knows its name.
type Named[V any] interface {
	*V
	Name() string
}

type item[V any] struct {
	pos uint64
	v   V
}

// node is a leaf with items, or a branch. A branch has a power of two of children, indexed by
// the next bits of the position. Absent children are nil.
type node[V any, P Named[V]] struct {
	owner    *cow.Owner
	count    int32   // items below
	bytes    float32 // their size, cached by Measure; 0: unknown
	subtotal float32 // cached with bytes
	items    []item[V]
	children []*node[V, P]
}

// Wide returns an empty trie for a keyspace. Its top two levels branch by hash slot.
func Wide[V any, P Named[V]]() Trie[V, P] { return Trie[V, P]{wide: true} }

// Clone copies t in O(1). Both tries can be modified afterwards.
func Clone[V any, P Named[V]](t *Trie[V, P]) Trie[V, P] {
	t.owner = new(cow.Owner)
	return Share(t)
}

// Share is Clone for a trie that others may be reading. It does not write to t, so t must not be
// modified while the copy is in use.
func Share[V any, P Named[V]](t *Trie[V, P]) Trie[V, P] {
	return Trie[V, P]{root: t.root, owner: new(cow.Owner), wide: t.wide}
}

// ReadOnly is Share for a copy that is never modified. It does not allocate.
func ReadOnly[V any, P Named[V]](t *Trie[V, P]) Trie[V, P] {
	return Trie[V, P]{root: t.root, wide: t.wide}
}

// Len returns the number of items.
func Len[V any, P Named[V]](t *Trie[V, P]) int {
	if t.root == nil {
		return 0
	}
	return int(t.root.count)
}

// Get returns an item for reading, or nil. The pointer is valid until t is modified.
func Get[V any, P Named[V]](t *Trie[V, P], pos uint64, name string) *V {
	n, p := t.root, pos<<rootShift
	for n != nil && n.children != nil {
		n, p = n.children[childIndex(n, p)], p<<branchBits(n)
	}
	if n != nil {
		if i, ok := find(n, p, pos, name); ok {
			return &n.items[i].v
		}
	}
	return nil
}

// branchBits returns how many bits of a position a branch consumes.
func branchBits[V any, P Named[V]](n *node[V, P]) uint {
	return uint(bits.TrailingZeros(uint(len(n.children))))
}

// childIndex is the index of the child for p, a position without the bits that led to n.
func childIndex[V any, P Named[V]](n *node[V, P], p uint64) uint64 { return p >> (64 - branchBits(n)) }

// At is Get by rank, which must be in range.
func At[V any, P Named[V]](t *Trie[V, P], rank int) *V {
	n := t.root
	for n.children != nil {
		for _, k := range n.children {
			if k == nil {
				continue
			}
			if rank < int(k.count) {
				n = k
				break
			}
			rank -= int(k.count)
		}
	}
	return &n.items[rank].v
}

// Ascend visits the items at or after position from until f returns false.
func Ascend[V any, P Named[V]](t *Trie[V, P], from uint64, f func(pos uint64, v *V) bool) {
	ascend(t.root, from, from<<rootShift, true, f)
}

// ascend is bounded while the node is on the path to from; p is from without
// the bits that led to the node.
func ascend[V any, P Named[V]](n *node[V, P], from, p uint64, bounded bool, f func(uint64, *V) bool) bool {
	if n == nil {
		return true
	}
	if n.children != nil {
		first := 0
		if bounded {
			first = int(childIndex(n, p))
		}
		for i := first; i < len(n.children); i++ {
			if !ascend(n.children[i], from, p<<branchBits(n), bounded && i == first, f) {
				return false
			}
		}
		return true
	}
	for i := range n.items {
		if n.items[i].pos >= from && !f(n.items[i].pos, &n.items[i].v) {
			return false
		}
	}
	return true
}

// Scan visits count items in [cursor, end), and any others at the position of the last.
// It returns the next cursor, or 0 at the end.
func Scan[V any, P Named[V]](t *Trie[V, P], cursor, end uint64, count int, f func(*V)) (next uint64) {
	if cursor >= 1<<PositionBits {
		return 0
	}
	count = max(count, 1)
	var last uint64
	Ascend(t, cursor, func(pos uint64, v *V) bool {
		if pos >= end {
			return false
		}
		if count == 0 && pos != last {
			next = pos
			return false
		}
		count = max(count-1, 0)
		last = pos
		f(v)
		return true
	})
	return next
}

// find is the index of an item in a leaf, or the one it would have; p is pos
// without the bits that led to the leaf.
func find[V any, P Named[V]](n *node[V, P], p, pos uint64, name string) (int, bool) {
	if len(n.items) > leafMax { // hash collisions, which a client can craft
		i := sort.Search(len(n.items), func(i int) bool {
			it := &n.items[i]
			return it.pos > pos || it.pos == pos && P(&it.v).Name() >= name
		})
		return i, i < len(n.items) && n.items[i].pos == pos && P(&n.items[i].v).Name() == name
	}
	i := seek(n, guess(n, p), pos)
	for ; i < len(n.items) && n.items[i].pos == pos; i++ {
		at := P(&n.items[i].v).Name()
		if at == name {
			return i, true
		}
		if at > name {
			break
		}
	}
	return i, false
}

// guess estimates the index of an item in a leaf; p is as in find.
func guess[V any, P Named[V]](n *node[V, P], p uint64) int {
	return int(p >> 32 * uint64(len(n.items)) >> 32)
}

// seek moves from index i to the first item at or after pos.
func seek[V any, P Named[V]](n *node[V, P], i int, pos uint64) int {
	for i < len(n.items) && n.items[i].pos < pos {
		i++
	}
	for i > 0 && n.items[i-1].pos >= pos {
		i--
	}
	return i
}

// copyFor copies a node for a new owner.
func copyFor[V any, P Named[V]](n *node[V, P], owner *cow.Owner) *node[V, P] {
	c := &node[V, P]{owner: owner, count: n.count, children: slices.Clone(n.children)}
	if n.children == nil {
		c.items = cow.Copy(n.items)
	}
	return c
}
