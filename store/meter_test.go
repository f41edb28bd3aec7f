package store

import (
	"strconv"
	"strings"
	"testing"

	"coordd/internal/testing/short"
	"coordd/store/stream"
)

func measureAll(m *Meter, s *Store, now int64) (bytes int64) {
	for complete := false; !complete; {
		bytes, complete = m.Measure(s.View(now))
	}
	return bytes
}

// A sample would miss a few large elements among very many, or count them several times.
func TestMeterCountsRareLargeElements(t *testing.T) {
	short.Skip(t)
	const small, large, size = 20_000, 3, 1 << 20
	makeStream := func(tx *Tx) *Stream { s, _ := tx.MakeStream("k"); return s }
	for name, add := range map[string]func(tx *Tx, i int, v string){
		"list":         func(tx *Tx, _ int, v string) { l, _ := tx.MakeList("k"); l.PushBack(v) },
		"set":          func(tx *Tx, _ int, v string) { s, _ := tx.MakeSet("k"); s.Add("m" + v) },
		"hash":         func(tx *Tx, i int, v string) { h, _ := tx.MakeHash("k"); h.Put(strconv.Itoa(i), v) },
		"sorted set":   func(tx *Tx, i int, v string) { z, _ := tx.MakeZSet("k"); z.Put(v, float64(i)) },
		"stream":       func(tx *Tx, _ int, v string) { s := makeStream(tx); s.Append(next(s.Last()), []string{"f", v}) },
		"stream field": func(tx *Tx, _ int, v string) { s := makeStream(tx); s.Append(next(s.Last()), []string{v, "v"}) },
		"consumer": func(tx *Tx, i int, v string) {
			s := makeStream(tx)
			s.MakeGroup("g", stream.ID{}, 0)
			s.OpenGroup("g").MakeConsumer(strconv.Itoa(1e6+i)+v, 1)
		},
	} {
		s := New(testSlot)
		addAll := func(from, to int, padding string) {
			tx := s.Begin(uint64(to), 1)
			for i := from; i < to; i++ {
				add(tx, i, strconv.Itoa(i)+padding)
				tx.Done()
			}
		}
		var m Meter
		addAll(0, small, "")
		before := measureAll(&m, s, 1)
		addAll(small, small+large, strings.Repeat("x", size))
		for when, after := range map[string]int64{"the writes": measureAll(&m, s, 1), "a restart": measureAll(new(Meter), reloaded(t, s), 1)} {
			if share := float64(after-before) / (large * size); share < 0.95 || share > 1.2 {
				t.Errorf("%s: after %s, the large elements count %.2f times their size", name, when, share)
			}
		}
		if err := s.View(1).CheckInvariants(); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}

// Each entry here changes more leaves than one call visits by itself.
func TestWritesCannotOutrunTheMeter(t *testing.T) {
	s, keys := New(testSlot), 0
	write := func(n int) {
		tx := s.Begin(uint64(keys+1), 1)
		for range n {
			keys++
			tx.Set(strconv.Itoa(keys), "v")
		}
		tx.Done()
	}
	write(2 * measureBudget)
	var m Meter
	for range 5 {
		if _, complete := m.Measure(s.View(1)); complete {
			return
		}
		write(measureBudget / 4)
	}
	t.Error("the measurement does not complete")
}
