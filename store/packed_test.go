package store

import (
	"fmt"
	"math"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unsafe"
	"weak"

	"pgregory.net/rapid"

	"coordd/internal/budget"
	"coordd/internal/features"
	"coordd/store/internal/trie"
)

// operands are the random arguments of one step. i and j are reduced to the collection's length.
type operands struct {
	m, v  string
	score float64
	i, j  int
}

// span returns a range within n elements.
func (o operands) span(n int) (from, to int) {
	from, to = o.i%(n+1), o.j%(n+1)
	return min(from, to), max(from, to)
}

type step func(tx *Tx, o operands, see func(...any) bool)

// packedSteps call every method of the collections that can be packed, on the key "k". The first adds an element.
var packedSteps = map[string][]step{
	"list": {
		listStep(func(l *List, o operands, _ func(...any) bool) { l.PushBack(o.m) }),
		listStep(func(l *List, o operands, see func(...any) bool) { l.PushFront(o.v); see(l.PopBack()) }),
		listStep(func(l *List, o operands, see func(...any) bool) { see(l.PopFront()) }),
		listStep(func(l *List, o operands, see func(...any) bool) {
			l.PopEach(min(o.i%5, l.Len()), o.j%2 == 0, func(v string) { see(v) })
		}),
		listStep(func(l *List, o operands, _ func(...any) bool) { l.Insert(o.i%(l.Len()+1), o.v) }),
		listStep(func(l *List, o operands, _ func(...any) bool) { l.PushBack(o.m); l.Set(o.i%l.Len(), o.v) }),
		listStep(func(l *List, o operands, _ func(...any) bool) { l.Trim(o.i%3, max(0, l.Len()-o.j%3)) }),
		listStep(func(l *List, o operands, _ func(...any) bool) {
			l.RemoveEach([]int{2, 1, 0}[3-min(o.i%4, l.Len()):])
		}),
		func(tx *Tx, o operands, see func(...any) bool) {
			l, _ := tx.List("k")
			from, to := o.span(l.Len())
			l.Range(from, to, func(v string) bool { return see(v, l.At(from)) })
			l.RangeBack(from, to, func(v string) bool { return see(v) && v != o.m })
			l.Compare(o.m, o.i%2 == 0, func(equal bool) bool { return see(equal) })
			see(tx.HasValue("k", uint64(len(o.m)), func(v string) uint64 { return uint64(len(v)) }))
		},
	},
	"set": {
		func(tx *Tx, o operands, see func(...any) bool) { s, _ := tx.MakeSet("k"); see(s.Add(o.m)) },
		func(tx *Tx, o operands, see func(...any) bool) { s, _ := tx.MakeSet("k"); see(s.Add(o.v), s.Add(o.m)) },
		func(tx *Tx, o operands, see func(...any) bool) {
			s, _ := tx.MakeSet("k")
			see(s.Remove(o.m), s.Remove(o.v))
		},
		func(tx *Tx, o operands, _ func(...any) bool) {
			s, _ := tx.MakeSet("k")
			s.Add(o.m)
			s.SetMemberExpiry(o.m, tx.ExpiryIn(LogClock, 2))
		},
		func(tx *Tx, o operands, see func(...any) bool) {
			if s, _ := tx.SetOf("k"); s != nil {
				see(s.Has(o.m), s.Has(o.v), s.At(o.i%s.Len()), s.Scan(0, 1, func(m string) { see(m) }))
			}
		},
	},
	"hash": {
		func(tx *Tx, o operands, see func(...any) bool) { h, _ := tx.MakeHash("k"); see(h.Put(o.m, "v")) },
		func(tx *Tx, o operands, see func(...any) bool) {
			see(tx.SetFields("k", []string{o.m, o.v, "other", o.m}))
		},
		func(tx *Tx, o operands, see func(...any) bool) {
			h, _ := tx.MakeHash("k")
			see(h.Remove(o.m), h.Remove(o.v))
		},
		func(tx *Tx, o operands, _ func(...any) bool) {
			h, _ := tx.MakeHash("k")
			for i := range min(h.Len(), 1+o.j%4) {
				field, _ := h.At((o.i + i) % h.Len())
				h.SetMemberExpiry(field, tx.ExpiryIn([]Clock{LogClock, LogClock, WallClock, LeaseClock}[o.i%4], int64(1+o.j%7+i)))
			}
		},
		func(tx *Tx, o operands, see func(...any) bool) {
			if h, _ := tx.Hash("k"); h != nil {
				see(h.Get(o.m))
				see(h.At(o.i % h.Len()))
				see(h.Indexer()(o.j % h.Len()))
				see(tx.HasValue("k", uint64(len(o.v)), func(v string) uint64 { return uint64(len(v)) }))
				see(h.MemberDeadlines(), h.MemberDeadline(o.m), h.FirstToExpire(LogClock))
				h.Each(func(field, _ string) bool { return see(h.MemberExpiry(field)) })
			}
		},
	},
	"table": {
		func(tx *Tx, o operands, see func(...any) bool) {
			h, _ := tx.MakeHash("k")
			see(h.Put("long", strings.Repeat("v", listWordMax+1+o.i)), h.Put(o.m, "v"))
		},
		func(tx *Tx, o operands, see func(...any) bool) { see(tx.SetFields("k", []string{o.m, o.v, o.v, o.m})) },
		func(tx *Tx, o operands, see func(...any) bool) {
			h, _ := tx.MakeHash("k")
			see(h.Remove(o.m), h.Remove("long"))
		},
		func(tx *Tx, o operands, _ func(...any) bool) {
			h, _ := tx.MakeHash("k")
			h.Set(o.m, o.v)
			h.SetMemberExpiry(o.m, tx.ExpiryIn(LogClock, 2))
		},
		func(tx *Tx, o operands, see func(...any) bool) {
			if h, _ := tx.Hash("k"); h != nil {
				see(h.Get(o.m))
				see(h.At(o.i % h.Len()))
				see(h.Scan(uint64(o.j)<<45, 1+o.i%4, func(field, value string) { see(field, value) }))
			}
		},
	},
	"zset": {
		func(tx *Tx, o operands, see func(...any) bool) { z, _ := tx.MakeZSet("k"); see(z.Put(o.m, o.score)) },
		func(tx *Tx, o operands, see func(...any) bool) {
			z, _ := tx.MakeZSet("k")
			see(z.Put(o.v, 1), z.Put(o.m, 1))
		},
		func(tx *Tx, o operands, see func(...any) bool) {
			z, _ := tx.MakeZSet("k")
			see(z.Remove(o.m), z.Remove(o.v))
		},
		func(tx *Tx, o operands, _ func(...any) bool) {
			if z, _ := tx.ZSet("k"); z != nil {
				tx.RemoveRanks("k", o.i%z.Len(), min(z.Len(), o.i%z.Len()+1+o.j%3))
			}
		},
		func(tx *Tx, o operands, see func(...any) bool) {
			z, _ := tx.ZSet("k")
			from, to := o.span(z.Len())
			see(z.Rank(o.m))
			see(z.Score(o.m))
			see(z.SeekScore(o.score, o.i%2 == 0), z.SeekLex(o.m, o.i%2 == 0), z.SeekMember(o.m, o.j%2 == 0))
			z.Range(from, to, func(m string, score float64) bool { return see(z.At(from)) && see(m, score) })
			z.RangeBack(from, to, func(m string, score float64) bool { return see(m, score) && m != o.m })
		},
	},
}

func listStep(f func(l *List, o operands, see func(...any) bool)) step {
	return func(tx *Tx, o operands, see func(...any) bool) { l, _ := tx.MakeList("k"); f(l, o, see) }
}

// keySteps are for every type.
var keySteps = []step{
	func(tx *Tx, o operands, see func(...any) bool) { see(tx.SetDeadline("k", tx.Now()+int64(20+o.i))) },
	func(tx *Tx, _ operands, _ func(...any) bool) {
		tx.Rename("k", "longer")
		tx.Done()
		tx.Rename("longer", "k")
	},
	func(tx *Tx, _ operands, see func(...any) bool) {
		tx.CopyTo(tx.On(1), "k", "copy")
		see(tx.On(1).Memory("copy", 3), tx.On(1).Delete("copy"))
	},
	func(tx *Tx, o operands, see func(...any) bool) {
		see(tx.Size("k"))
		see(tx.Memory("k", 1+o.i), tx.Copies().Lendable("k"), tx.HasExpiringFields("k"), tx.Clocks().NextDeadlineOf("k"), tx.Type("k"))
	},
}

// unpackKey puts "k" into the state that a large collection has.
func unpackKey(s *Store) {
	tx, pos := &s.txs[0], s.position("k")
	if e := tx.expand(pos, trie.Get(&tx.db.keys, pos, "k")); e != nil {
		tx.own(pos, e).unpack()
	}
	tx.Done()
}

// One store keeps a key unpacked. The other compacts it at random, so that commands find it in every state.
func TestPackedCollectionsAreLikeUnpackedOnes(t *testing.T) {
	for name, steps := range packedSteps {
		t.Run(name, rapid.MakeCheck(func(t *rapid.T) {
			packed, unpacked := New(testSlot), New(testSlot)
			feature := rapid.SampledFrom([]int{features.V1, features.V6, features.V7, features.V8}).Draw(t, "feature")
			packed.head.feature, unpacked.head.feature = feature, feature
			prefix := rapid.SampledFrom([]string{"", "", "m", strings.Repeat("m", 51)}).Draw(t, "prefix")
			size := rapid.SampledFrom([]int{1, 3, 3, maxTimedFields, maxPackedTableFields - 2, listMax - 1, listMax, compactListItems - 1, hashListMax - 1}).Draw(t, "size")
			run := func(s *Store, command func(tx *Tx, see func(...any) bool)) string {
				var seen []any
				tx := s.Begin(s.head.index+1, s.head.now+1)
				tx.Account().Open(budget.Limits{Steps: math.MaxInt32, Bytes: math.MaxInt32})
				command(tx, func(v ...any) bool { seen = append(seen, v); return true })
				tx.Done()
				return fmt.Sprint(seen, tx.Touched(), observe(s, "k"))
			}
			compare := func(command func(tx *Tx, see func(...any) bool)) {
				frozen, hash := packed.Freeze(), unpacked.Hash()
				if got, want := run(packed, command), run(unpacked, command); got != want || frozen.Hash() != hash {
					t.Fatalf("packed:   %q\nunpacked: %q\nfrozen view changed: %v", got, want, frozen.Hash() != hash)
				}
				if unpackKey(unpacked); rapid.IntRange(0, 3).Draw(t, "stays hot") > 0 {
					coolDown(packed)
				}
				if err := packed.View(0).CheckInvariants(); err != nil {
					t.Fatal(err)
				}
			}
			compare(func(tx *Tx, see func(...any) bool) {
				for i := range size {
					steps[0](tx, operands{m: prefix + strconv.Itoa(i), score: float64(i % 5)}, see)
				}
			})
			all := slices.Concat(steps, steps, keySteps)
			for range 12 {
				o := operands{
					m:     prefix + strconv.Itoa(rapid.SampledFrom([]int{0, 1, 2, size - 1, size, size + 1, -7}).Draw(t, "m")),
					v:     strings.Repeat("1", rapid.SampledFrom([]int{0, 1, 2, 2, listWordMax, listWordMax + 1, 1500}).Draw(t, "v")),
					score: rapid.SampledFrom([]float64{math.Inf(-1), 0, 0.5, 1, 9}).Draw(t, "score"),
					i:     rapid.IntRange(0, 200).Draw(t, "i"), j: rapid.IntRange(0, 200).Draw(t, "j"),
				}
				next := all[rapid.IntRange(0, len(all)-1).Draw(t, "step")]
				compare(func(tx *Tx, see func(...any) bool) { next(tx, o, see) })
			}
		}))
	}
}

// elementsFor returns a number of elements that a type of packedSteps can have while it is packed.
func elementsFor(name string) int {
	if name == "table" {
		return maxPackedTableFields - 1
	}
	return listMax
}

// A command on one element of an idle key must not take time for the others.
func TestOneEditLeavesACollectionPacked(t *testing.T) {
	for name, steps := range packedSteps {
		for _, prefix := range []string{"", "m"} {
			s := New(testSlot)
			tx := s.Begin(1, 1)
			for i := range elementsFor(name) {
				steps[0](tx, operands{m: prefix + strconv.Itoa(i)}, func(...any) bool { return true })
				tx.Done()
				if i > 0 && !tx.find("k").obj.isPacked() {
					t.Fatalf("%s: element %d was added to an unpacked collection", name, i)
				}
				if coolDown(s); !isCompact(s, "k") {
					t.Fatalf("%s: %d elements are not compact", name, i+1)
				}
			}
		}
	}
}

// The collection may never be compacted again, and one element would keep the whole text in memory.
func TestUnpackingReleasesALongText(t *testing.T) {
	for name, steps := range packedSteps {
		s := New(testSlot)
		tx := s.Begin(1, 1)
		for i := range elementsFor(name) {
			steps[0](tx, operands{m: strings.Repeat("m", 30) + strconv.Itoa(i)}, func(...any) bool { return true })
			tx.Done()
		}
		coolDown(s)
		text := weak.Make(unsafe.StringData(trie.Get(&tx.db.keys, s.position("k"), "k").text))
		unpackKey(s)
		if runtime.GC(); text.Value() != nil {
			t.Errorf("the %s keeps its text", name)
		}
		runtime.KeepAlive(s)
	}
}

func TestHashesWithFieldTTLsAreCompactAndExpire(t *testing.T) {
	s, keys := New(testSlot), keysOf16(MaxExpirePerEntry+50)
	tx := s.Begin(1, 1)
	for _, key := range keys {
		h, _ := tx.MakeHash(key)
		for i, field := range []string{"early", "late"} {
			h.Set(field, "v")
			h.SetMemberExpiry(field, tx.ExpiryIn(LogClock, int64(10+10*i)))
		}
		tx.Done()
	}
	for _, step := range []struct {
		now    int64
		fields int
	}{{10, 2}, {11, 1}, {21, 0}} { // some keys are beyond the entry's limit
		coolDown(s)
		if i := slices.IndexFunc(keys, func(key string) bool { return !isCompact(s, key) }); i >= 0 {
			t.Fatalf("before %d, key %d is not compact", step.now, i)
		}
		tx = s.Begin(s.head.index+1, step.now)
		for _, key := range keys {
			exists := s.View(0).Type(key) == HashType
			if h, _ := tx.Hash(key); h.Len() != step.fields || exists != (step.fields > 0) {
				t.Fatalf("at %d, %s has %d fields; a view finds it: %v", step.now, key, h.Len(), exists)
			}
			tx.Done()
		}
	}
	if tx.Len() != 0 || s.NextDeadline() != 0 {
		t.Errorf("%d keys remain, next deadline %d", tx.Len(), s.NextDeadline())
	}
}
