package store

import (
	"strconv"
	"testing"

	"pgregory.net/rapid"

	"coordd/store/internal/trie"
)

func TestHasValueFollowsEveryChange(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(testSlot)
		tx := s.Begin(1, 1000)
		text := rapid.Map(rapid.IntRange(0, 2*maxUnindexed), strconv.Itoa)
		list := func() *List { l, _ := tx.MakeList("list"); return l }
		hash := func() *Hash { h, _ := tx.MakeHash("hash"); return h }
		saved := s.Savepoint()
		t.Repeat(map[string]func(*rapid.T){
			"fill": func(t *rapid.T) {
				for i := range rapid.IntRange(1, 2*maxUnindexed).Draw(t, "n") {
					list().PushFront(strconv.Itoa(i))
					hash().Put(strconv.Itoa(i), strconv.Itoa(i/2))
				}
			},
			"replace": func(t *rapid.T) {
				list().PushBack("last")
				list().Set(0, text.Draw(t, "value"))
				hash().Put(text.Draw(t, "field"), text.Draw(t, "value"))
			},
			"remove":   func(t *rapid.T) { list().PopFront(); list().PopBack(); hash().Remove(text.Draw(t, "field")) },
			"trim":     func(t *rapid.T) { list().Trim(list().Len()/4, list().Len()*3/4) },
			"copy":     func(*rapid.T) { tx.CopyTo(tx, "list", "copy") },
			"rename":   func(*rapid.T) { tx.Rename("copy", "list") },
			"save":     func(*rapid.T) { saved = s.Savepoint() },
			"rollback": func(*rapid.T) { s.Rollback(saved); saved = s.Savepoint() },
			"": func(t *rapid.T) {
				tx.Done()
				present := map[[2]string]bool{}
				l, _ := tx.List("list")
				l.Range(0, l.Len(), func(v string) bool { present[[2]string{"list", v}] = true; return true })
				h, _ := tx.Hash("hash")
				h.Each(func(_, v string) bool { present[[2]string{"hash", v}] = true; return true })
				for i := range 2*maxUnindexed + 1 {
					for _, key := range []string{"list", "hash"} {
						v := strconv.Itoa(i)
						if got := tx.HasValue(key, trie.Hash(v), trie.Hash); got != present[[2]string{key, v}] {
							t.Fatalf("%s has %s: got %v", key, v, got)
						}
					}
				}
			},
		})
	})
}

func TestHasValueSearchesOnlyOnce(t *testing.T) {
	const elements, rounds = 10_000, 100
	s, calls := New(testSlot), 0
	tx := s.Begin(1, 1000)
	digest := func(v string) uint64 { calls++; return trie.Hash(v) }
	for i := range elements + rounds {
		l, _ := tx.MakeList("list")
		h, _ := tx.MakeHash("hash")
		l.PushFront(strconv.Itoa(i))
		h.Put(strconv.Itoa(i), "v")
		tx.Done()
		if i >= elements {
			tx.HasValue("list", uint64(i), digest)
			tx.HasValue("hash", uint64(i), digest)
			s.Savepoint()
		}
	}
	if calls != 2*(elements+rounds) {
		t.Errorf("%d digests for %d elements", calls, 2*(elements+rounds))
	}
}

// keptIndex is a derived value that outlasts changes.
type keptIndex struct{}

func (keptIndex) MemberChanged(string) {}

func TestValueIndexAndDerivedValueCoexist(t *testing.T) {
	s, calls := New(testSlot), 0
	tx := s.Begin(1, 1000)
	digest := func(v string) uint64 { calls++; return trie.Hash(v) }
	for i := range 3 * maxUnindexed {
		h, _ := tx.MakeHash("hash")
		if i > 0 && h.Derived() != (keptIndex{}) {
			t.Fatalf("with %d fields, HasValue has replaced the derived value", i)
		}
		h.Put(strconv.Itoa(i), "v")
		h.Derive(keptIndex{})
		tx.Done()
		calls = 0
		tx.HasValue("hash", 0, digest)
		if i > maxUnindexed && calls > 0 {
			t.Fatalf("with %d fields, Derive has replaced the index", i)
		}
		s.Savepoint()
	}
}
