package trie

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func records(t *Trie[record, *record]) (all []record) {
	Ascend(t, 0, func(_ uint64, r *record) bool { all = append(all, *r); return true })
	return all
}

func TestSelectAndMerge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		m := &modelled{trie: Trie[record, *record]{wide: rapid.Bool().Draw(t, "wide")}}
		for _, r := range slices.Concat(drawRecords(t), drawRecords(t), drawRecords(t)) {
			m.put(t, r)
		}
		bound := rapid.SampledFrom(m.model).Draw(t, "bound").pos
		side := func(below bool) Trie[record, *record] {
			return Select(&m.trie, func(first, last uint64) (keep, uniform bool) {
				return (first < bound) == below, last < bound || first >= bound
			}, func(r *record) record { return *r })
		}
		low, high := side(true), side(false)
		n := slices.IndexFunc(m.model, func(r record) bool { return r.pos == bound })
		if Len(&low) != n || !slices.Equal(records(&low), m.model[:n]) || !slices.Equal(records(&high), m.model[n:]) {
			t.Fatalf("split into %d and %d items, want the first %d of %d", Len(&low), Len(&high), n, len(m.model))
		}
		Merge(&low, &high)
		if Len(&low) != len(m.model) || !slices.Equal(records(&low), m.model) {
			t.Fatal("the merged halves differ from the original")
		}
		for _, r := range m.model {
			Remove(&low, r.pos, r.label)
		}
		checkTrie(t, m) // shared nodes were copied
	})
}
