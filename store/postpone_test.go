package store

import (
	"bytes"
	"strconv"
	"testing"
)

// Two windows overlap, from 1100 to 1400 and from 1300 to 1600. The store is reloaded before each entry.
func TestPostponedDeadlines(t *testing.T) {
	ends := map[int64]int64{1100: 1100, 1110: 1400, 1300: 1400, 1310: 1600, 1590: 1600, 1610: 1610} // by deadline
	notices := map[int64]window{1100: {id: 1, until: 1250}, 1200: {id: 1, until: 1400}, 1300: {id: 2, until: 1600}}
	slotOf := func(string) uint16 { return 0 }
	s := New(slotOf)
	tx := s.Begin(1, 1000)
	pool, _ := tx.MakeHash("pool")
	for deadline := range ends {
		for _, clock := range []Clock{LeaseClock, LogClock} {
			name := strconv.FormatInt(deadline+int64(clock), 10)
			pool.Put(name, "")
			pool.SetMemberExpiry(name, Expiry{clock, deadline})
		}
	}
	tx.Done()
	for now := int64(1010); now <= 1620; now += 10 {
		var snapshot bytes.Buffer
		if _, err := s.Freeze().WriteTo(&snapshot); err != nil {
			t.Fatal(err)
		}
		s = New(slotOf)
		if _, err := s.ReadFrom(&snapshot); err != nil {
			t.Fatal(err)
		}
		tx = s.Begin(uint64(now), now)
		if w, found := notices[now]; found {
			tx.Clocks().PostponeLeases(w.id, w.until-now)
		}
		pool, _ = tx.Hash("pool")
		var next int64
		for deadline, end := range ends {
			for clock, end := range map[Clock]int64{LeaseClock: end, LogClock: deadline} {
				if _, exists := pool.Get(strconv.FormatInt(deadline+int64(clock), 10)); exists != (now < end) {
					t.Errorf("at %d, the member with the deadline %d on clock %d exists: %t", now, deadline, clock, exists)
				} else if exists {
					next = sooner(next, end)
				}
			}
		}
		tx.Done()
		if got := s.NextDeadline(); next != 0 && (got <= now || got > next) {
			t.Errorf("at %d, the next deadline is %d, want at most %d", now, got, next)
		}
	}
	if s.head.windows != "" {
		t.Error("the windows have not been dropped")
	}
}
