package store

import (
	"math"
	"strconv"
	"strings"
	"testing"

	"coordd/internal/budget"
	"coordd/internal/features"
)

// Limits depend on prices, and replicas differ in the forms of their keys.
func TestPriceIsTheSameInEveryForm(t *testing.T) {
	hash := func(tx *Tx, m, v string) *Hash {
		h, _ := tx.MakeHash("k")
		h.Set(m, v)
		return h
	}
	kinds := map[string]func(tx *Tx, m string){
		"list":       func(tx *Tx, m string) { l, _ := tx.MakeList("k"); l.PushBack(m) },
		"integers":   func(tx *Tx, m string) { s, _ := tx.MakeSet("k"); s.Add(m) },
		"set":        func(tx *Tx, m string) { s, _ := tx.MakeSet("k"); s.Add("m" + m) },
		"sorted set": func(tx *Tx, m string) { z, _ := tx.MakeZSet("k"); z.Put(m, 1) },
		"hash":       func(tx *Tx, m string) { hash(tx, m, m) },
		"table":      func(tx *Tx, m string) { hash(tx, m, strings.Repeat("v", listWordMax)+m) },
		"timed hash": func(tx *Tx, m string) { hash(tx, m, m).SetMemberExpiry(m, tx.ExpiryIn(LogClock, 1000)) },
	}
	for name, add := range kinds {
		s := New(testSlot)
		s.head.feature = features.Latest
		tx := s.Begin(1, 1)
		for i := range 9 {
			add(tx, strconv.Itoa(i*i*i))
			tx.Done()
		}
		prices := func() (all [100][2]int) {
			for i := range all {
				tx.Account().Open(budget.Limits{Steps: math.MaxInt32, Bytes: math.MaxInt32})
				tx.Account().Steps = 0
				all[i][0] = tx.priceOf(tx.stored("k"), 20*i)
				all[i][1] = tx.Account().Steps
				tx.Account().Close()
			}
			return all
		}
		want := prices()
		coolDown(s)
		if !tx.stored("k").compact() {
			t.Fatalf("%s is not compact", name)
		}
		if got := prices(); got != want {
			t.Errorf("compact %s: prices and steps %v, want %v", name, got, want)
		}
		tx.live("k")
		if got := prices(); got != want {
			t.Errorf("packed %s: prices and steps %v, want %v", name, got, want)
		}
	}
}
