package store

import (
	"bytes"
	"fmt"
	"slices"
	"testing"

	"coordd/internal/slots"
)

func makePool(tx *Tx, key string) {
	s, _ := tx.MakeSet(key)
	s.Add("member")
	tx.Done()
}

// spellingsOf also returns the number of calls that the answer took.
func spellingsOf(s *Store, name string) (keys []string, calls int) {
	for ok := false; !ok; calls++ {
		keys, ok = s.View(0).KeysWithCapitals("Svc:", name)
	}
	slices.Sort(keys)
	return keys, calls
}

// Each case starts with an index that was built while the key was missing.
func TestKeysWithCapitalsFindsNewKeys(t *testing.T) {
	const key = "Svc:Web"
	index := func(s *Store) { spellingsOf(s, "web") }
	for name, appear := range map[string]func(t *testing.T, s *Store, tx *Tx){
		"created": func(_ *testing.T, _ *Store, tx *Tx) { makePool(tx, key) },
		"sorted set": func(_ *testing.T, _ *Store, tx *Tx) {
			z, _ := tx.MakeZSet(key)
			z.Put("member", 1)
		},
		"created twice": func(_ *testing.T, _ *Store, tx *Tx) { makePool(tx, key); tx.Delete(key); makePool(tx, key) },
		"renamed":       func(_ *testing.T, _ *Store, tx *Tx) { makePool(tx, "k"); tx.Rename("k", key) },
		"copied":        func(_ *testing.T, _ *Store, tx *Tx) { makePool(tx.On(1), key); tx.On(1).CopyTo(tx, key, key) },
		"swapped":       func(_ *testing.T, _ *Store, tx *Tx) { makePool(tx.On(1), key); tx.Swap(tx.On(1)) },
		"patched":       func(t *testing.T, _ *Store, tx *Tx) { throughScratch(t, tx, key, func(tx *Tx) { makePool(tx, key) }) },
		"restored": func(t *testing.T, s *Store, _ *Tx) {
			other := New(oneSlot)
			makePool(other.Begin(1, 1), key)
			if _, err := s.ReadFrom(bytes.NewReader(snapshotOf(t, other))); err != nil {
				t.Fatal(err)
			}
		},
		"rolled back": func(_ *testing.T, s *Store, tx *Tx) {
			makePool(tx, key)
			before := s.Savepoint()
			tx.Swap(tx.On(1))
			index(s)
			s.Rollback(before)
		},
		"slot gained": func(_ *testing.T, s *Store, tx *Tx) {
			makePool(tx.On(1), key)
			tx.Swap(tx.On(1))
			tx.Mover().Restrict(slots.All())
			tx.Mover().Release(slots.Range(3, 3))
			index(s)
			tx.Mover().Reclaim()
		},
	} {
		t.Run(name, func(t *testing.T) {
			s := New(oneSlot)
			tx := s.Begin(1, 1)
			index(s)
			appear(t, s, tx)
			tx.Done()
			if got, _ := spellingsOf(s, "web"); !slices.Equal(got, []string{key}) {
				t.Errorf("found %q", got)
			}
		})
	}
}

func TestKeysWithCapitalsScansOnce(t *testing.T) {
	s := New(oneSlot)
	tx := s.Begin(1, 1)
	for i := range 2 * caseScanKeys {
		tx.Set(fmt.Sprint(i), "")
	}
	for _, key := range []string{"Svc:Web", "Svc:web", "svc:Web", "Svc:Webs", "Svc:wEb", "Svc:weB"} {
		makePool(tx, key)
	}
	makePool(tx.On(1), "Svc:WeB")
	expect := func(wantCalls int, want ...string) {
		t.Helper()
		if got, calls := spellingsOf(s, "web"); !slices.Equal(got, want) || calls != wantCalls {
			t.Errorf("found %q in %d calls, want %q in %d", got, calls, want, wantCalls)
		}
	}
	expect(3, "Svc:Web", "Svc:wEb", "Svc:weB")
	tx.Delete("Svc:wEb")
	tx.Set("Svc:weB", "no longer a set")
	makePool(tx, "Svc:WEB")
	tx.On(1).Swap(tx.On(2))
	expect(1, "Svc:WEB", "Svc:Web")

	for i := range 2 * minIndexRoom {
		key := fmt.Sprint("Svc:Gone", i)
		makePool(tx, key)
		tx.Delete(key)
	}
	if len(s.cases.byPrefix) != 0 {
		t.Error("the index keeps any number of deleted keys")
	}
	expect(3, "Svc:WEB", "Svc:Web")
}
