package store

import (
	"bytes"
	"fmt"
	"math"
	"strconv"
	"strings"
	"sync"
	"testing"

	"pgregory.net/rapid"

	"coordd/internal/features"
	"coordd/internal/testing/short"
	"coordd/store/internal/packed"
)

// coolDown compacts the hot keys, as writes to other keys would.
func coolDown(s *Store) {
	for _, k := range s.compactor.written {
		s.compactor.compact(k, s.epoch)
	}
}

func (m *machine) compact(*rapid.T) { coolDown(m.real) }

func isCompact(s *Store, key string) bool { return s.View(0).find(key).compact() }

// smallTypes add and remove elements; n is a value, score or lease.
var smallTypes = map[string]struct {
	add    func(tx *Tx, key, m string, n int)
	remove func(tx *Tx, key, m string)
}{
	"list": {
		func(tx *Tx, key, m string, _ int) { l, _ := tx.MakeList(key); l.PushBack(m) },
		func(tx *Tx, key, _ string) { l, _ := tx.MakeList(key); l.PopFront() },
	},
	"set": {
		func(tx *Tx, key, m string, _ int) { s, _ := tx.MakeSet(key); s.Add(m) },
		func(tx *Tx, key, m string) { s, _ := tx.MakeSet(key); s.Remove(m) },
	},
	"hash": {
		func(tx *Tx, key, m string, n int) { h, _ := tx.MakeHash(key); h.Set(m, strings.Repeat("v", n)) },
		func(tx *Tx, key, m string) { h, _ := tx.MakeHash(key); h.Remove(m) },
	},
	"zset": {
		func(tx *Tx, key, m string, n int) {
			scores := []float64{math.Inf(-1), math.Copysign(0, -1), 0, 5e-324, 0.1, 1, math.MaxFloat64}
			z, _ := tx.MakeZSet(key)
			z.Put(m, scores[n%len(scores)])
		},
		func(tx *Tx, key, m string) { z, _ := tx.MakeZSet(key); z.Remove(m) },
	},
	"lock": {
		func(tx *Tx, key, m string, n int) {
			l, _ := tx.MakeLock(key)
			l.SetMode(Permits)
			l.Hold(Holder{m, tx.NextToken(), math.MaxUint64})
			l.SetMemberExpiry(m, tx.ExpiryIn(Clock(n)%numClocks, int64(n+1)))
		},
		func(tx *Tx, key, m string) { l, _ := tx.MakeLock(key); l.Remove(m) },
	},
}

// observe describes a key and its store, with the elements in iteration order.
func observe(s *Store, key string) string {
	tx := s.View(0)
	deadline, _ := tx.Deadline(key)
	seen := []any{s.Hash(), s.NextDeadline(), s.turn.cost, tx.Type(key), tx.Encoding(key), tx.Memory(key, 5), deadline}
	see := func(v ...any) bool { seen = append(seen, v); return true }
	l, _ := tx.List(key)
	l.Range(0, l.Len(), func(v string) bool { return see(v, listpackBytes(tx, key)) })
	set, _ := tx.SetOf(key)
	set.Each(func(m string) bool { return see(m) })
	h, _ := tx.Hash(key)
	h.Each(func(f, v string) bool { return see(f, v) })
	z, _ := tx.ZSet(key)
	z.Range(0, z.Len(), func(m string, score float64) bool { return see(m, score) })
	lock, _ := tx.Lock(key)
	lock.Each(func(h Holder) bool { return see(h, lock.Mode(), lock.MemberExpiry(h.Owner)) })
	return fmt.Sprint(seen)
}

// A key grows and shrinks across both limits in two stores, of which one compacts it
// after every command.
func TestCompactionIsInvisible(t *testing.T) {
	short.Skip(t)
	for name, typ := range smallTypes {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			cold, hot := New(testSlot), New(testSlot)
			cold.head.feature = rapid.IntRange(features.V1, features.V2).Draw(t, "feature")
			hot.head.feature = cold.head.feature
			key := strings.Repeat("k", rapid.SampledFrom([]int{0, 8, packed.MaxBytes - 20}).Draw(t, "key"))
			prefix := rapid.SampledFrom([]string{"", "-", "-92233720368547758", "m", strings.Repeat("\xff", 63), strings.Repeat("x", 200)}).Draw(t, "prefix")
			run := func(f func(tx *Tx)) {
				frozen, hash := cold.Freeze(), hot.Hash()
				for _, s := range []*Store{cold, hot} {
					tx := s.Begin(s.head.index+1, s.head.now+1)
					f(tx)
					tx.Done()
				}
				coolDown(cold)
				if got, want := observe(cold, key), observe(hot, key); got != want {
					t.Fatalf("compact: %q\nexpanded: %q", got, want)
				}
				if frozen.Hash() != hash {
					t.Fatal("a frozen view changed")
				}
			}
			size := 0
			for range 8 {
				target := rapid.SampledFrom([]int{0, 1, 2, 5, listMax, listMax + 1}).Draw(t, "size")
				n := rapid.IntRange(0, listWordMax+1).Draw(t, "n")
				run(func(tx *Tx) {
					for i := size; i < target; i++ {
						typ.add(tx, key, prefix+strconv.Itoa(i+1), n)
					}
					for i := target; i < size; i++ {
						typ.remove(tx, key, prefix+strconv.Itoa(i+1))
					}
				})
				size = target
			}
			run(func(tx *Tx) { tx.CopyTo(tx, key, "copy") })
			run(func(tx *Tx) { tx.Set(key, "string") })
		}))
	}
}

func TestIdleKeysAreCompact(t *testing.T) {
	keys := keysOf16(4 * hotKeys)
	for name, typ := range smallTypes {
		s := New(testSlot)
		check := func(step string, maxExpanded int, f func(tx *Tx, key string)) {
			tx, expanded := s.Begin(1, 1), 0
			for _, key := range keys {
				f(tx, key)
				tx.Done()
			}
			for _, key := range keys {
				if !isCompact(s, key) {
					expanded++
				}
			}
			if expanded > maxExpanded {
				t.Errorf("%s: %d keys are expanded after %s", name, expanded, step)
			}
		}
		check("a write", hotKeys, func(tx *Tx, key string) { typ.add(tx, key, "m", 5) })
		check("setting a TTL", hotKeys, func(tx *Tx, key string) { tx.SetDeadline(key, 100) })
		var snapshot bytes.Buffer
		if _, err := s.Freeze().WriteTo(&snapshot); err != nil {
			t.Fatal(err)
		}
		if _, err := s.ReadFrom(&snapshot); err != nil {
			t.Fatal(err)
		}
		check("a restore and a read", 0, func(tx *Tx, key string) { tx.Hash(key) })
		check("a rename", 0, func(tx *Tx, key string) { tx.Rename(key, "tmp"); tx.Rename("tmp", key) })
	}
}

func TestCompactLocksExpireBeyondTheEntryLimit(t *testing.T) {
	s, keys := New(testSlot), keysOf16(MaxExpirePerEntry+50)
	tx := s.Begin(1, 1)
	for _, key := range keys {
		smallTypes["lock"].add(tx, key, "owner", 3)
		tx.Done()
	}
	coolDown(s)
	tx = s.Begin(2, 100)
	for _, key := range keys {
		if s.View(0).Type(key) != NoneType || tx.Type(key) != NoneType {
			t.Fatalf("%s is still held", key)
		}
		tx.Done()
	}
	if tx.Len() != 0 || s.NextDeadline() != 0 {
		t.Errorf("%d keys remain, next deadline %d", tx.Len(), s.NextDeadline())
	}
}

func TestConcurrentViewsOfCompactKeys(t *testing.T) {
	s, keys := New(testSlot), keysOf16(4*hotKeys)
	tx := s.Begin(1, 1)
	for _, key := range keys {
		smallTypes["set"].add(tx, key, key, 0)
		tx.Done()
	}
	var views sync.WaitGroup
	for range 4 {
		views.Go(func() {
			for _, key := range keys {
				if set, _ := s.View(0).SetOf(key); !set.Has(key) {
					t.Errorf("%s has another key's members", key)
				}
			}
		})
	}
	views.Wait()
}

func TestSizeOfEitherForm(t *testing.T) {
	for name, typ := range smallTypes {
		s, want := New(testSlot), 3
		tx := s.Begin(1, 1)
		for i := range want {
			typ.add(tx, "k", strconv.Itoa(i), 5)
		}
		if tx.Done(); name == "lock" {
			want = 0
		}
		for _, form := range []string{"expanded", "compact"} {
			if bytes, elements := tx.Size("k"); bytes != 0 || elements != want {
				t.Errorf("%s %s: %d bytes and %d elements, want %d elements", form, name, bytes, elements, want)
			}
			coolDown(s)
		}
	}
}

// listpackBytes returns the size that decides about a list's encoding, whatever its state.
func listpackBytes(tx *Tx, key string) int {
	return tx.find(key).collection().self.(*List).listpackBytes
}
