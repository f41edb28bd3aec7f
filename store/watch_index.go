package store

import (
	"slices"
	"strings"
)

// watchIndex is derived from the sorted set of watches.
type watchIndex [Databases]watchTable

// MemberChanged implements MemberIndex. AddWatch and RemoveWatch do the updating.
func (*watchIndex) MemberChanged(string) {}

// watchTable maps the keys and prefixes of one database to the names of their watches.
type watchTable struct {
	keys, prefixes map[string]string
	lengths        []int       // of the prefixes: distinct and sorted
	perLength      map[int]int // how many prefixes have each length

	// filter has a bit for the hash of each key and prefix. It stays in the CPU cache, unlike the maps,
	// which most writes then need not visit.
	filter  *[filterBits / 64]uint64
	removed int // since the filter was built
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

func (t *watchTable) mark(key string) {
	h := emptyHash.with(key) % filterBits
	t.filter[h/64] |= 1 << (h % 64)
}

func (t *watchTable) marked(h runningHash) bool { return t.filter[h%filterBits/64]>>(h%64)&1 != 0 }

// unmark rebuilds the filter once about half of its bits are stale.
func (t *watchTable) unmark() {
	const least = 1024
	if t.removed++; t.removed < least+len(t.keys)+len(t.prefixes) {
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

func indexWatches(z *ZSet) *watchIndex {
	index, ok := z.Derived().(*watchIndex)
	if !ok {
		index = new(watchIndex)
		z.Range(0, z.Len(), func(name string, _ float64) bool {
			index.add(name)
			return true
		})
		z.Derive(index)
	}
	return index
}

func (x *watchIndex) add(name string) {
	name = strings.Clone(name)
	w, _ := ParseWatch(name)
	t := &x[w.DB]
	if t.keys == nil {
		*t = watchTable{keys: map[string]string{}, prefixes: map[string]string{}, perLength: map[int]int{}, filter: new([filterBits / 64]uint64)}
	}
	t.mark(w.Key)
	if !w.Prefix {
		t.keys[w.Key] = name
		return
	}
	t.prefixes[w.Key] = name
	t.perLength[len(w.Key)]++
	if at, found := slices.BinarySearch(t.lengths, len(w.Key)); !found {
		t.lengths = slices.Insert(t.lengths, at, len(w.Key))
	}
}

func (x *watchIndex) remove(w Watch) {
	t, n := &x[w.DB], len(w.Key)
	defer t.unmark()
	if !w.Prefix {
		delete(t.keys, w.Key)
		return
	}
	delete(t.prefixes, w.Key)
	if t.perLength[n]--; t.perLength[n] == 0 {
		delete(t.perLength, n)
		at, _ := slices.BinarySearch(t.lengths, n)
		t.lengths = slices.Delete(t.lengths, at, at+1)
	}
}

func (t *watchTable) match(key string, f func(name string)) {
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
