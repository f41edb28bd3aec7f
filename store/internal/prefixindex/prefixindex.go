// Package prefixindex finds the names that are registered for a key, or for a prefix of it.
package prefixindex

import (
	"slices"
)

// Index maps keys and prefixes to names. The zero value is empty.
type Index struct {
	keys, prefixes map[string]string
	lengths        []int       // the lengths of the prefixes, distinct and sorted
	perLength      map[int]int // how many prefixes have each length

	// filter has a bit for the hash of each key and prefix. It stays in the CPU cache, unlike the maps,
	// which most writes then need not visit.
	filter  *[filterBits / 64]uint64
	removed int // keys and prefixes removed since the filter was built
}

const filterBits = 1 << 18

// runningHash is FNV-1a, which can be continued from a prefix.
type runningHash uint32

const emptyHash runningHash = 2166136261

func (h runningHash) with(text string) runningHash {
	for i := range len(text) {
		h = (h ^ runningHash(text[i])) * 16777619
	}
	return h
}

func (t *Index) mark(key string) {
	h := emptyHash.with(key) % filterBits
	t.filter[h/64] |= 1 << (h % 64)
}

func (t *Index) marked(h runningHash) bool { return t.filter[h%filterBits/64]>>(h%64)&1 != 0 }

// unmark rebuilds the filter once about half of its bits are stale.
func (t *Index) unmark() {
	const least = 1024
	if t.removed++; t.removed < least+t.Len() {
		return
	}
	t.removed = 0
	clear(t.filter[:])
	for _, names := range [...]map[string]string{t.keys, t.prefixes} {
		for key := range names {
			t.mark(key)
		}
	}
}

// Len counts the keys and prefixes.
func (t *Index) Len() int { return len(t.keys) + len(t.prefixes) }

// Add registers a name for a key or a prefix that has none. It keeps both strings.
func (t *Index) Add(key string, isPrefix bool, name string) {
	if t.keys == nil {
		*t = Index{keys: map[string]string{}, prefixes: map[string]string{}, perLength: map[int]int{}, filter: new([filterBits / 64]uint64)}
	}
	t.mark(key)
	if !isPrefix {
		t.keys[key] = name
		return
	}
	t.prefixes[key] = name
	t.perLength[len(key)]++
	if at, found := slices.BinarySearch(t.lengths, len(key)); !found {
		t.lengths = slices.Insert(t.lengths, at, len(key))
	}
}

// Remove undoes Add.
func (t *Index) Remove(key string, isPrefix bool) {
	defer t.unmark()
	if !isPrefix {
		delete(t.keys, key)
		return
	}
	delete(t.prefixes, key)
	n := len(key)
	if t.perLength[n]--; t.perLength[n] == 0 {
		delete(t.perLength, n)
		at, _ := slices.BinarySearch(t.lengths, n)
		t.lengths = slices.Delete(t.lengths, at, at+1)
	}
}

// Match calls f with the names of the prefixes of a key, from the shortest, and then with that of the key.
func (t *Index) Match(key string, f func(name string)) {
	if t.filter == nil {
		return
	}
	h, hashed := emptyHash, 0
	for _, n := range t.lengths {
		if n > len(key) {
			break
		}
		if h, hashed = h.with(key[hashed:n]), n; !t.marked(h) {
			continue
		}
		if name, ok := t.prefixes[key[:n]]; ok {
			f(name)
		}
	}
	if len(t.keys) > 0 && t.marked(h.with(key[hashed:])) {
		if name, ok := t.keys[key]; ok {
			f(name)
		}
	}
}
