package store

import (
	"fmt"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// sharers are the ways in which something comes to see the present value of "k". Each returns a
// function that describes that value.
var sharers = map[string]func(s *Store) (describe func() string){
	"Freeze": func(s *Store) func() string {
		frozen := s.Freeze()
		return func() string { return fmt.Sprint(frozen.Hash()) }
	},
	"Savepoint": func(s *Store) func() string {
		p := s.Savepoint()
		return func() string { return elementsOf((&Store{slotOf: testSlot, dbs: p.dbs}).View(0), "k") }
	},
	"Detach": func(s *Store) func() string {
		view := s.View(0)
		view.View().Detach()
		return func() string { return elementsOf(view, "k") }
	},
	"CopyTo": func(s *Store) func() string {
		tx := s.Begin(s.head.index+1, 1)
		tx.CopyTo(tx.On(1), "k", "k")
		tx.Done()
		return func() string { return elementsOf(s.View(0).On(1), "k") }
	},
	"a read": func(s *Store) func() string {
		read := readElements(s.View(0), "k")
		return func() string { return fmt.Sprint(read) }
	},
}

func readElements(tx *Tx, key string) (read []any) {
	see := func(v ...any) bool { read = append(read, v...); return true }
	l, _ := tx.List(key)
	l.Range(0, l.Len(), func(v string) bool { return see(v) })
	set, _ := tx.SetOf(key)
	set.Each(func(m string) bool { return see(m) })
	h, _ := tx.Hash(key)
	h.Each(func(name, value string) bool { return see(name, value) })
	z, _ := tx.ZSet(key)
	z.Range(0, z.Len(), func(m string, score float64) bool { return see(m, score) })
	return read
}

func elementsOf(tx *Tx, key string) string { return fmt.Sprint(readElements(tx, key)) }

// packableTypes are the names in smallTypes whose texts are edited in place.
var packableTypes = []string{"list", "set", "hash", "zset"}

// Every order of these steps comes between sharing a key and editing it.
func TestEditsInPlaceChangeNothingThatIsShared(t *testing.T) {
	between := []func(s *Store){
		coolDown,
		func(s *Store) { s.View(0).Hash("k") }, // caches the decoded entry, whatever its type
		func(s *Store) { // gives it a version of the new epoch, but no new text
			tx := s.Begin(s.head.index+1, 1)
			tx.SetDeadline("k", int64(1000+s.head.index))
			tx.Done()
		},
	}
	for _, name := range packableTypes {
		for how, share := range sharers {
			t.Run(name+"/"+how, rapid.MakeCheck(func(t *rapid.T) {
				s, next := New(testSlot), 0
				prefix := rapid.SampledFrom([]string{"1", "m"}).Draw(t, "prefix")
				size := rapid.SampledFrom([]int{20, 300}).Draw(t, "size")
				rotate := func() {
					tx := s.Begin(s.head.index+1, 1)
					if next >= size {
						smallTypes[name].remove(tx, "k", prefix+strconv.Itoa(1000+next-size))
					}
					smallTypes[name].add(tx, "k", prefix+strconv.Itoa(1000+next), 5)
					tx.Done()
					next++
				}
				doSome := func() {
					for _, i := range rapid.SliceOfN(rapid.IntRange(0, len(between)-1), 0, 4).Draw(t, "steps") {
						between[i](s)
					}
				}
				for range size {
					rotate()
				}
				coolDown(s)
				rotate()
				doSome()
				describe := share(s)
				want := describe()
				for range 2 {
					doSome()
					rotate()
				}
				if got := describe(); got != want {
					t.Fatalf("%s has become %s", want, got)
				}
			}))
		}
	}
}

// A Rollback brings back entries that an earlier Frozen sees, also if their versions are no longer the latest epoch's.
func TestEditsAfterRollbackChangeNoFrozen(t *testing.T) {
	s := New(testSlot)
	set := func(value string) {
		tx := s.Begin(s.head.index+1, 1)
		h, _ := tx.MakeHash("k")
		h.Set("field", value)
		tx.Done()
		coolDown(s)
	}
	set("first")
	early := s.Savepoint()
	set("other")
	frozen, late := s.Freeze(), s.Savepoint()
	want := frozen.Hash()
	s.Rollback(early)
	s.Freeze()
	s.Rollback(late)
	if set("third"); frozen.Hash() != want {
		t.Error("the Frozen has changed")
	}
}

// A write to an idle key must not leave garbage in proportion to the key's size.
func TestWritesToIdleKeysDoNotCopyThem(t *testing.T) {
	for _, name := range packableTypes {
		s, typ, prefix := New(testSlot), smallTypes[name], strings.Repeat("m", 40)
		for i := range 100 {
			tx := s.Begin(1, 1)
			typ.add(tx, "k", prefix+strconv.Itoa(i), 5)
			tx.Done()
			coolDown(s)
		}
		const writes = 100
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		for i := range writes {
			tx := s.Begin(1, 1)
			typ.remove(tx, "k", prefix+strconv.Itoa(i))
			typ.add(tx, "k", prefix+strconv.Itoa(i), 5)
			tx.Done()
			coolDown(s)
		}
		runtime.ReadMemStats(&after)
		if each := (after.TotalAlloc - before.TotalAlloc) / writes; each > 1024 {
			t.Errorf("a write to a %s of 4 KB allocates %d bytes", name, each)
		}
	}
}

// The compact form ends where Redis's listpack or intset does.
func TestCompactFormEndsWithTheEncoding(t *testing.T) {
	for _, c := range []struct {
		name, prefix string
		most         int
	}{{"hash", "f", hashListMax}, {"set", "", intsMax}, {"set", "m", listMax}, {"zset", "m", listMax}} {
		s := New(testSlot)
		for n := 1; n <= c.most+1; n++ {
			tx := s.Begin(1, 1)
			smallTypes[c.name].add(tx, "k", c.prefix+strconv.Itoa(n), 5)
			tx.Done()
			coolDown(s)
			small := slices.Contains([]string{"listpack", "intset"}, tx.Encoding("k"))
			if want := n <= c.most; isCompact(s, "k") != want || small != want {
				t.Fatalf("a %s of %d is a %s; compact: %v", c.name, n, tx.Encoding("k"), isCompact(s, "k"))
			}
		}
	}
}

// A packed list does not track the size that makes it a quicklist, so it must be unpacked before it can reach that.
func TestListsBecomeQuicklistsAlikeInEitherState(t *testing.T) {
	for _, long := range []int{1, 20, 100, 200} {
		cold, hot := New(testSlot), New(testSlot)
		for i := 0; hot.View(0).Encoding("k") != "quicklist"; i++ {
			v := "2147483648" // of all elements, a listpack has the most extra bytes for this
			if i >= compactListItems-long {
				v = strings.Repeat("x", (packedMax-10*(compactListItems-long))/long)
			}
			for _, s := range []*Store{cold, hot} {
				tx := s.Begin(1, 1)
				smallTypes["list"].add(tx, "k", v, 0)
				tx.Done()
			}
			if coolDown(cold); cold.Hash() != hot.Hash() {
				t.Fatalf("with %d long elements, the stores differ at element %d", long, i)
			}
		}
	}
}
