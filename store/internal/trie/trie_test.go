package trie

import (
	"cmp"
	"fmt"
	"slices"
	"sort"
	"testing"

	"pgregory.net/rapid"
)

// record is an item with an arbitrary position.
type record struct {
	pos   uint64
	label string
	val   int
}

func (m *record) Name() string { return m.label }

func byPosition(a, b record) int {
	return cmp.Or(cmp.Compare(a.pos, b.pos), cmp.Compare(a.label, b.label))
}

// modelled is a trie and the sorted slice that it must equal.
type modelled struct {
	trie  Trie[record, *record]
	model []record
}

func (m *modelled) put(t *rapid.T, v record) {
	i, found := slices.BinarySearchFunc(m.model, v, byPosition)
	if found {
		m.model[i] = v
	} else {
		m.model = slices.Insert(m.model, i, v)
	}
	if Put(&m.trie, v.pos, v.label, v) == found {
		t.Fatalf("put %v: there was one: %v", v, found)
	}
}

func (m *modelled) remove(t *rapid.T, v record) {
	i, found := slices.BinarySearchFunc(m.model, v, byPosition)
	if there := Get(&m.trie, v.pos, v.label) != nil; there != found {
		t.Fatalf("get %v: %v, want %v", v, there, found)
	}
	if found {
		m.model = slices.Delete(m.model, i, i+1)
		Remove(&m.trie, v.pos, v.label)
	}
}

// drawRecords returns up to 400 records with one of several distributions of positions.
func drawRecords(t *rapid.T) (all []record) {
	first := rapid.IntRange(0, 400).Draw(t, "first")
	n := rapid.IntRange(1, 400).Draw(t, "n")
	spread := rapid.SampledFrom([]string{"wide", "near", "few", "crowd", "ends"}).Draw(t, "spread")
	for i := first; i < first+n; i++ {
		m := record{label: fmt.Sprint(i), val: n}
		switch spread {
		case "wide":
			m.pos = Hash(m.label)
		case "near":
			m.pos = 1<<40 + uint64(i)
		case "few":
			m.pos = uint64(i%50) << 47
		case "crowd":
			m.pos = 77 << 39
		case "ends":
			m.pos = uint64(i%2) * (1<<PositionBits - 1)
		}
		all = append(all, m)
	}
	return all
}

func TestAgainstSlice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		tries := []*modelled{{trie: Trie[record, *record]{wide: rapid.Bool().Draw(t, "wide")}}}
		pick := func(t *rapid.T) *modelled { return tries[rapid.IntRange(0, len(tries)-1).Draw(t, "which")] }
		t.Repeat(map[string]func(*rapid.T){
			"put": func(t *rapid.T) {
				m := pick(t)
				for _, v := range drawRecords(t) {
					m.put(t, v)
				}
			},
			"remove": func(t *rapid.T) {
				m := pick(t)
				for _, v := range drawRecords(t) {
					m.remove(t, v)
				}
			},
			"remove many": func(t *rapid.T) {
				m, every := pick(t), rapid.Uint64Range(1, 9).Draw(t, "every")
				del := func(v record) bool { return (Hash(v.label)+v.pos)%every != 1 }
				RemoveFunc(&m.trie, func(v *record) bool { return del(*v) })
				m.model = slices.DeleteFunc(m.model, del)
			},
			"ref": func(t *rapid.T) {
				m := pick(t)
				for _, v := range drawRecords(t) {
					i, found := slices.BinarySearchFunc(m.model, v, byPosition)
					if found {
						Ref(&m.trie, v.pos, v.label).val, m.model[i].val = -1, -1
					}
				}
			},
			"clone": func(t *rapid.T) {
				m := pick(t)
				c := &modelled{Clone(&m.trie), slices.Clone(m.model)}
				if len(tries) == 4 {
					tries = slices.Delete(tries, 0, 1)
				}
				tries = append(tries, c)
			},
			"": func(t *rapid.T) {
				for _, m := range tries {
					checkTrie(t, m)
				}
			},
		})
	})
}

func checkTrie(t *rapid.T, m *modelled) {
	if Len(&m.trie) != len(m.model) {
		t.Fatalf("length %d, want %d", Len(&m.trie), len(m.model))
	}
	from := uint64(0)
	if len(m.model) > 0 {
		from = m.model[len(m.model)/3].pos + 1
	}
	for _, from := range []uint64{0, from} {
		var got []record
		Ascend(&m.trie, from, func(_ uint64, v *record) bool { got = append(got, *v); return true })
		want := m.model[sort.Search(len(m.model), func(i int) bool { return m.model[i].pos >= from }):]
		if !slices.Equal(got, want) {
			t.Fatalf("from %d: %d items, want %d, or others", from, len(got), len(want))
		}
	}
	for i, v := range m.model {
		if got := At(&m.trie, i); *got != v {
			t.Fatalf("rank %d is %v, want %v", i, got, v)
		}
		if got := Get(&m.trie, v.pos, v.label); got == nil || *got != v {
			t.Fatalf("get %v: %v", v, got)
		}
	}
	if m.trie.root != nil {
		checkNode(t, m.trie.root)
	}
}

// checkNode checks counts and node sizes.
func checkNode(t *rapid.T, n *node[record, *record]) {
	if n.children == nil {
		last := len(n.items) - 1
		if int(n.count) != last+1 || last < 0 || last >= leafMax && n.items[0].pos != n.items[last].pos {
			t.Fatalf("leaf of %d items counts %d", last+1, n.count)
		}
		return
	}
	sum := 0
	for _, k := range n.children {
		if k != nil {
			checkNode(t, k)
			sum += int(k.count)
		}
	}
	if int(n.count) != sum || sum <= leafMin {
		t.Fatalf("branch of %d items counts %d", sum, n.count)
	}
}

func TestCollisionsUseBinarySearch(t *testing.T) {
	var tr Trie[counted, *counted]
	calls := 0
	for i := range 2000 {
		name := fmt.Sprintf("%04d", i)
		Put(&tr, 9, name, counted{name, &calls})
	}
	calls = 0
	if Get(&tr, 9, "1234") == nil || calls > 40 {
		t.Fatalf("asked for %d names", calls)
	}
}

// counted counts how often its name is asked for.
type counted struct {
	label string
	calls *int
}

func (c *counted) Name() string {
	*c.calls++
	return c.label
}
