// Package deadline implements an index of the keys that expire, earliest first.
package deadline

import "slices"

// Item stands for one key. Keys whose hashes collide have equal items.
type Item struct {
	At  int64  // ms
	Pos uint64 // of the key in its trie
}

func (a Item) before(b Item) bool { return a.At < b.At || a.At == b.At && a.Pos < b.Pos }

// Index is a multiset of items. The zero value is empty.
type Index struct {
	main tree
	n    int // items in all trees

	// adopted are the trees of slots that were gained, none of them empty. Merging them at once
	// would stall the store, so Absorb does it in steps.
	adopted []tree
}

// Len returns the number of items.
func (x *Index) Len() int { return x.n }

// Add inserts an item.
func (x *Index) Add(at int64, pos uint64) {
	x.main.add(Item{at, pos})
	x.n++
}

// Remove deletes one copy of an item, if there is one.
func (x *Index) Remove(at int64, pos uint64) {
	if x.main.remove(Item{at, pos}) {
		x.n--
		return
	}
	for i := range x.adopted {
		if x.removeAdopted(i, Item{at, pos}) {
			return
		}
	}
}

func (x *Index) removeAdopted(i int, it Item) bool {
	if !x.adopted[i].remove(it) {
		return false
	}
	if x.n--; x.adopted[i].len() == 0 {
		x.adopted = slices.Delete(x.adopted, i, i+1)
	}
	return true
}

// First returns the earliest item, and among those the one at the lowest position. There must be one.
func (x *Index) First() (first Item) {
	found := x.main.len() > 0
	if found {
		first = x.main.at(0)
	}
	for i := range x.adopted {
		if other := x.adopted[i].at(0); !found || other.before(first) {
			first, found = other, true
		}
	}
	return first
}

// Adopt takes over the items of another index, in O(1). That must not be used again.
func (x *Index) Adopt(other *Index) {
	if x.n == 0 {
		*x = *other
		return
	}
	if other.main.len() > 0 {
		x.adopted = append(x.adopted, other.main)
	}
	x.adopted = append(x.adopted, other.adopted...)
	x.n += other.n
}

// Absorb moves up to budget adopted items to the main tree, and returns what is left of the budget.
func (x *Index) Absorb(budget int) int {
	for ; budget > 0 && len(x.adopted) > 0; budget-- {
		moved := x.adopted[0].at(0)
		x.removeAdopted(0, moved)
		x.Add(moved.At, moved.Pos)
	}
	return budget
}

// Clone returns a copy that shares its nodes. Both can be modified afterwards. It may run beside readers.
func (x *Index) Clone() Index {
	c := Index{main: x.main.clone(), n: x.n}
	for i := range x.adopted {
		c.adopted = append(c.adopted, x.adopted[i].clone())
	}
	return c
}

// Sample returns up to n evenly spaced items of the largest tree.
func (x *Index) Sample(n int) []Item {
	largest := &x.main
	for i := range x.adopted {
		if x.adopted[i].len() > largest.len() {
			largest = &x.adopted[i]
		}
	}
	samples := make([]Item, min(n, largest.len()))
	for i := range samples {
		samples[i] = largest.at((2*i + 1) * largest.len() / (2 * len(samples)))
	}
	return samples
}

// Counts returns how often each item occurs. It is for checks, and slow.
func (x *Index) Counts() map[Item]int {
	counts := map[Item]int{}
	for _, t := range append([]tree{x.main}, x.adopted...) {
		for i := range t.len() {
			counts[t.at(i)]++
		}
	}
	return counts
}
