package store

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"coordd/internal/features"
	"coordd/store/internal/packed"
)

// One store sets fields with SetFields on compact keys, the other with MakeHash on expanded ones.
func TestSetFieldsIsMakeHashAndSet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		direct, plain := New(testSlot), New(testSlot)
		key := strings.Repeat("k", rapid.SampledFrom([]int{0, 8, packed.MaxBytes - 20}).Draw(t, "key"))
		run := func(s *Store, command func(tx *Tx) string) string {
			s.Listen(1, func(_ int, key string) any { return key })
			tx := s.Begin(s.head.index+1, s.head.now+1)
			result := command(tx)
			tx.Done()
			return fmt.Sprint(result, tx.Touched(), tx.Emitted(), observe(s, key))
		}
		for range 12 {
			var pairs []string
			for _, n := range rapid.SliceOfN(rapid.IntRange(0, maxRewrittenFields+1), 1, 9).Draw(t, "fields") {
				size := rapid.SampledFrom([]int{0, 1, 1, 1, 1, listWordMax, listWordMax, listWordMax + 1}).Draw(t, "size")
				pairs = append(pairs, strconv.Itoa(n), strings.Repeat("v", size))
			}
			before := []func(tx *Tx){
				func(*Tx) {}, func(*Tx) {}, func(*Tx) {},
				func(tx *Tx) { tx.Delete(key) },
				func(tx *Tx) { tx.Set(key, "string") },
				func(tx *Tx) { tx.SetDeadline(key, tx.Now()+2); tx.Done(); coolDown(direct) },
				func(tx *Tx) { tx.SetDeadline(key, tx.Now()); tx.Done(); coolDown(direct) },
				func(tx *Tx) { h, _ := tx.MakeHash("open"); h.Set("f", "v") },
			}[rapid.IntRange(0, 7).Draw(t, "before")]
			frozen, hash := direct.Freeze(), plain.Hash()
			got := run(direct, func(tx *Tx) string {
				before(tx)
				return fmt.Sprint(tx.SetFields(key, pairs))
			})
			want := run(plain, func(tx *Tx) string {
				before(tx)
				h, err := tx.MakeHash(key)
				added := 0
				for i := 0; i < len(pairs) && err == nil; i += 2 {
					if h.Set(pairs[i], pairs[i+1]) {
						added++
					}
				}
				return fmt.Sprint(added, err)
			})
			if coolDown(direct); got != want || frozen.Hash() != hash {
				t.Fatalf("SetFields: %q\nMakeHash:  %q\nfrozen view changed: %v", got, want, frozen.Hash() != hash)
			}
		}
	})
}

// A wrapper such as ONCE writes its record before Done. Versions must not depend on the hash's form.
func TestSetFieldsGivesVersionsInOneOrder(t *testing.T) {
	for version, hashFirst := range map[int]bool{features.V2: false, features.V3: true} {
		for _, compact := range []bool{false, true} {
			s := New(testSlot)
			s.head.feature = version
			tx := s.Begin(1, 1)
			smallTypes["hash"].add(tx, "h", "f", 1)
			if tx.Done(); compact {
				coolDown(s)
			}
			if _, err := tx.SetFields("h", []string{"f", "w"}); err != nil {
				t.Fatal(err)
			}
			tx.Set("record", "")
			if tx.Done(); tx.Version("h") < tx.Version("record") != hashFirst {
				t.Errorf("feature version %d, compact %v: hash %d, record %d", version, compact, tx.Version("h"), tx.Version("record"))
			}
		}
	}
}
