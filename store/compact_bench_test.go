package store

import (
	"fmt"
	"testing"
)

// BenchmarkSmallCollections accesses one hot key, and more keys than stay decoded.
func BenchmarkSmallCollections(b *testing.B) {
	names := keysOf16(listMax)
	lock := func(tx *Tx, key, _ string) {
		tx.Lock(key)
		l, _ := tx.MakeLock(key)
		l.Hold(Holder{Owner: "owner", Token: 1})
		l.SetMemberDeadline("owner", int64(1000+tx.NextToken()))
	}
	hset := func(tx *Tx, key, m string) { h, _ := tx.MakeHash(key); h.Set(m, "value") }
	hget := func(tx *Tx, key, m string) { h, _ := tx.Hash(key); h.Get(m) }
	for _, c := range []struct {
		name      string
		elements  int
		fill, run func(tx *Tx, key, m string)
	}{
		{"HGET", 5, hset, hget}, {"HGET", listMax, hset, hget},
		{"HSET", 5, hset, hset}, {"HSET", listMax, hset, hset},
		{"LOCK", 1, lock, lock},
	} {
		for _, n := range []int{1, 100_000} {
			b.Run(fmt.Sprintf("%s/elements=%d/keys=%d", c.name, c.elements, n), func(b *testing.B) {
				s, keys := New(testSlot), keysOf16(n)
				for _, key := range keys {
					tx := s.Begin(1, 1)
					for _, m := range names[:c.elements] {
						c.fill(tx, key, m)
					}
					tx.Done()
				}
				b.ReportAllocs()
				for b.Loop() {
					tx := s.Begin(1, 1)
					c.run(tx, keys[tx.Intn(n)], names[tx.Intn(c.elements)])
					tx.Done()
				}
			})
		}
	}
}
