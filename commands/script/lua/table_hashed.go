package lua

import (
	"math"
	"math/bits"
	"slices"
)

// A hashed table keeps each field where Redis's Lua 5.1 does, because scripts can see that: in the
// order of a walk, and in the length of a list with holes.
//
// Its list is Lua's array part, and may end in nils. Its entries are the slots of Lua's hash part,
// a power of two. A slot without a key has never been used. Keys are found as in any other table,
// so there are no collision chains that a script could make long.

// maxListBits is the logarithm of the largest key that a list takes.
const maxListBits = 26

// newHashedTable makes a table with a list of that length, and slots for so many other fields.
func (m *Machine) newHashedTable(length, fields int) *Table {
	m.Alloc(sizeBareTable + sizeValue*length)
	t := m.recycler.table()
	t.hashed = true
	if length > 0 {
		t.list = m.recycler.list(length)[:length]
	}
	if fields > 0 {
		t.entries = m.newSlots(ceilPowerOfTwo(fields))
		t.unused = int32(len(t.entries))
		t.indexSlots()
	}
	return t
}

func (m *Machine) newSlots(n int) []entry {
	m.Alloc(sizeOfEntries(n))
	return m.recycler.entryList(n)[:n]
}

func (t *Table) indexSlots() {
	if len(t.entries) > few {
		t.reindex()
	}
}

// ceilPowerOfTwo returns 0 for 0.
func ceilPowerOfTwo(n int) int {
	if n == 0 {
		return 0
	}
	return 1 << bits.Len(uint(n-1))
}

// insert adds a key that the table does not have. It takes a slot even if its value is nil.
func (m *Machine) insert(t *Table, e entry) {
	if !m.occupy(t, e) {
		m.rehash(t, e.key)
		m.Set(t, e.key, e.value)
	}
}

// occupy puts a new key into a slot, and reports whether there was one. If its home is taken,
// the key that is not at home there moves to the last unused slot.
func (m *Machine) occupy(t *Table, e entry) bool {
	if len(t.entries) == 0 {
		return false
	}
	home := m.home(e.key, len(t.entries))
	occupant := t.entries[home]
	if occupant.value == nil {
		if t.index != nil && occupant.key != nil {
			delete(t.index, occupant.key)
		}
		t.put(home, e)
		return true
	}
	for t.unused > 0 && t.entries[t.unused-1].key != nil {
		t.unused--
	}
	if t.unused == 0 {
		return false
	}
	spare := int(t.unused - 1)
	if m.home(occupant.key, len(t.entries)) == home {
		t.put(spare, e)
	} else {
		t.put(spare, occupant)
		t.put(home, e)
	}
	return true
}

func (t *Table) put(slot int, e entry) {
	t.entries[slot] = e
	if t.index != nil {
		t.index[e.key] = int32(slot)
	}
}

// home is the slot that a key hashes to. Lua hashes tables and functions by their address,
// which differs between runs of Redis, so they all have the first slot here.
func (m *Machine) home(key Value, slots int) int {
	const bytesPerStep = 2
	switch k := key.(type) {
	case string:
		m.Spend(len(k) / bytesPerStep)
		return int(hashString(k) & uint32(slots-1))
	case float64:
		if k != 0 {
			b := math.Float64bits(k)
			return int((uint32(b) + uint32(b>>32)) % uint32((slots-1)|1))
		}
	case bool:
		if k {
			return 1 & (slots - 1)
		}
	}
	return 0
}

// hashString uses every byte, as Redis does. The original Lua 5.1 samples long strings.
func hashString(s string) uint32 {
	h := uint32(len(s))
	for i := len(s) - 1; i >= 0; i-- {
		h ^= h<<5 + h>>2 + uint32(s[i])
	}
	return h
}

// census counts the keys of a table.
type census struct {
	all     int
	indexes int                    // keys that a list could take
	byBits  [maxListBits + 1]int32 // of those, how many are in (2^(i-1), 2^i]
}

func (c *census) add(key Value) {
	c.all++
	if k, ok := key.(float64); ok && k >= 1 && k <= 1<<maxListBits && k == math.Trunc(k) {
		c.indexes++
		c.byBits[bits.Len(uint(k)-1)]++
	}
}

func (c *census) addList(list []Value) {
	for n, from := 0, 0; from < len(list) && n <= maxListBits; n, from = n+1, 1<<n {
		count := 0
		for _, v := range list[from:min(1<<n, len(list))] {
			if v != nil {
				count++
			}
		}
		c.all += count
		c.indexes += count
		c.byBits[n] += int32(count)
	}
}

// split returns the longest list, a power of two, that is more than half full, and how many keys remain.
func (c *census) split() (length, fields int) {
	fields = c.all
	below := 0
	for n := 0; n <= maxListBits && 1<<n/2 < c.indexes; n++ {
		below += int(c.byBits[n])
		if below > 1<<n/2 {
			length, fields = 1<<n, c.all-below
		}
	}
	return length, fields
}

// rehash sizes both parts of a table for the fields that it has, and one more key.
func (m *Machine) rehash(t *Table, key Value) {
	m.Spend(len(t.list) + len(t.entries))
	var c census
	c.add(key)
	c.addList(t.list)
	for _, e := range t.entries {
		if e.value != nil {
			c.add(e.key)
		}
	}
	length, fields := c.split()
	m.resize(t, length, ceilPowerOfTwo(fields))
}

// resize moves all fields to their new places. The order in which it does so decides collisions.
func (m *Machine) resize(t *Table, length, slots int) {
	list, entries := t.list, t.entries
	var small [smallTable]entry
	keepsIndex := slots == len(entries) && t.index != nil
	switch {
	case keepsIndex: // a table that loses a key for each one that it gains can come here every time
		m.Alloc(2 * sizeValue * slots)
		entries = slices.Clone(entries)
		clear(t.entries)
	case slots == 0:
		t.entries = nil
	case slots <= cap(entries) && cap(entries) <= smallTable:
		entries = small[:copy(small[:], entries)]
		clear(t.entries)
		t.entries = t.entries[:slots]
	default: // a small table is likely to grow again
		t.entries = m.newSlots(max(slots, smallTable))[:slots]
	}
	if t.unused = int32(slots); !keepsIndex {
		t.index = nil
	}
	m.resizeList(t, length)
	for i := length; i < len(list); i++ {
		if list[i] != nil {
			m.occupy(t, entry{number(float64(i + 1)), list[i]})
		}
	}
	for i := len(entries) - 1; i >= 0; i-- {
		e := entries[i]
		at, isElement := t.listIndex(e.key)
		if e.value != nil && !isElement {
			m.occupy(t, e)
			continue
		}
		delete(t.index, e.key)
		if e.value != nil {
			t.list[at-1] = e.value
		}
	}
	if !keepsIndex {
		t.indexSlots()
	}
}

// resizeList leaves the elements that it cuts off in the old list.
func (m *Machine) resizeList(t *Table, length int) {
	if length < len(t.list) || length > cap(t.list) {
		room := max(length, smallTable)
		m.Alloc(sizeValue * room)
		t.list = append(m.recycler.list(room), t.list[:min(length, len(t.list))]...)
	}
	t.list = t.list[:length]
}

// borderInSlots is Len for a table whose list does not end in nil. It doubles an index until
// there is no such element, and then bisects.
func (m *Machine) borderInSlots(t *Table) int {
	has := func(i int) bool {
		m.Step(1)
		return t.GetInt(i) != nil
	}
	present, absent := len(t.list), len(t.list)+1
	for has(absent) {
		present, absent = absent, 2*absent
		if absent > math.MaxInt32-2 { // Lua starts again, one by one
			n := 0
			for has(n + 1) {
				n++
			}
			return n
		}
	}
	for absent-present > 1 {
		if mid := (present + absent) / 2; has(mid) {
			present = mid
		} else {
			absent = mid
		}
	}
	return present
}
