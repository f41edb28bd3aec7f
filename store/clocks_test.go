package store

import (
	"bytes"
	"maps"
	"math"
	"testing"

	"coordd/internal/features"
)

const clockStart = 10_000_000

// oneDeadlineOfEachKind returns a store in which everything expires 1000 ms after clockStart.
func oneDeadlineOfEachKind(feature int) *Store {
	s := New(testSlot)
	s.SetFeatureVersion(feature)
	tx := s.Begin(1, clockStart)
	for _, key := range []string{"lock", "absolute lock"} {
		l, _ := tx.MakeLock(key)
		l.Hold(Holder{Owner: "a", Token: tx.NextToken()})
	}
	tx.Set("key", "v")
	tx.Set("absolute key", "v")
	for _, key := range []string{"key", "lock"} {
		tx.SetDeadline(key, clockStart+1000)
		tx.SetAbsoluteDeadline("absolute "+key, clockStart+1000)
	}
	h, _ := tx.MakeHash("members")
	for c, field := range []string{LeaseClock: "lease", LogClock: "log", WallClock: "wall"} {
		h.Set(field, "v")
		h.SetMemberExpiry(field, tx.ExpiryIn(Clock(c), 1000))
	}
	tx.Done()
	return s
}

func timesLeft(tx *Tx) map[string]int64 {
	left := map[string]int64{}
	for _, key := range []string{"key", "lock", "absolute key", "absolute lock"} {
		if at, ok := tx.Deadline(key); ok {
			left[key] = at - tx.Now()
		}
	}
	h, _ := tx.Hash("members")
	h.Each(func(field, _ string) bool {
		left[field] = tx.WallTime(h.MemberExpiry(field)) - tx.Now()
		return true
	})
	return left
}

func reloaded(t *testing.T, s *Store) *Store {
	t.Helper()
	loaded := New(testSlot)
	if _, err := loaded.ReadFrom(bytes.NewReader(snapshotOf(t, s))); err != nil {
		t.Fatal(err)
	}
	return loaded
}

func TestDeadlinesFollowTheirClocks(t *testing.T) {
	for name, c := range map[string]struct{ outage, wallOffset, lease, log, wall int64 }{
		"outage":             {outage: 300, lease: 900, log: 600, wall: 600},
		"wall steps back":    {wallOffset: -700, lease: 600, log: 600, wall: 1300},
		"wall steps forward": {wallOffset: 5000, lease: 600, log: 600, wall: 0},
		"both":               {outage: 400, wallOffset: 100, lease: 1000, log: 600, wall: 500},
	} {
		t.Run(name, func(t *testing.T) {
			s := oneDeadlineOfEachKind(features.V2)
			s.AdjustClocks(c.outage, c.wallOffset)
			s.Begin(2, clockStart+400)
			replica := reloaded(t, s)
			want := map[string]int64{
				"lease": c.lease, "lock": c.lease, "log": c.log, "key": c.log,
				"wall": c.wall, "absolute key": c.wall, "absolute lock": c.wall,
			}
			for now := int64(clockStart + 400); len(want) > 0; now++ {
				maps.DeleteFunc(want, func(_ string, left int64) bool { return left == 0 })
				for _, s := range []*Store{s, replica} {
					s.Begin(uint64(now), now)
					if got := timesLeft(s.View(0)); !maps.Equal(got, want) || s.HasLeases() != (want["lock"] > 0) {
						t.Fatalf("after %d ms: %v, leases %v; want %v", now-clockStart, got, s.HasLeases(), want)
					}
				}
				for name := range want {
					want[name]--
				}
			}
			if keys, _ := s.Keys(0); keys != 0 || s.NextDeadline() != 0 || s.Hash() != replica.Hash() {
				t.Errorf("%d keys left, next deadline %d, hashes %x and %x", keys, s.NextDeadline(), s.Hash(), replica.Hash())
			}
		})
	}
}

// A replica that loads a version 1 snapshot must not lose anything that matters later.
func TestFeatureV1KeepsNoClocks(t *testing.T) {
	s := oneDeadlineOfEachKind(features.V1)
	replica := reloaded(t, s)
	if v := replica.View(0).FeatureVersion(); v != features.V1 {
		t.Fatalf("feature version %d after loading", v)
	}
	s.SetFeatureVersion(features.V2)
	replica.SetFeatureVersion(features.V2)
	if s.Hash() != replica.Hash() {
		t.Error("the replicas differ after the version was raised")
	}
}

func TestDistantDeadlinesDoNotOverflow(t *testing.T) {
	s := oneDeadlineOfEachKind(features.V2)
	tx := s.Begin(2, clockStart)
	tx.SetDeadline("lock", math.MaxInt64)
	tx.SetAbsoluteDeadline("key", math.MaxInt64)
	tx.Done()
	s.AdjustClocks(500, -100)
	tx = s.Begin(3, clockStart+5000)
	for _, key := range []string{"key", "lock"} {
		if at, _ := tx.Deadline(key); at != math.MaxInt64 {
			t.Errorf("deadline of %s is %d", key, at)
		}
	}
}
