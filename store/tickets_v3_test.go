package store

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"coordd/internal/features"
)

func TestDamagedTicketsReplayAsTheyLoad(t *testing.T) {
	const steps = 40
	encoded := func(s *Store) []byte {
		var b bytes.Buffer
		if _, err := s.Freeze().WriteTo(&b); err != nil {
			t.Fatal(err)
		}
		return b.Bytes()
	}
	for seed := range uint64(300) {
		var states [2][]byte
		for replica := range states {
			s, random := New(func(string) uint16 { return 0 }), rand.New(rand.NewPCG(seed, 0))
			s.SetFeatureVersion(features.V3)
			members := []string{"a", "b", "c"}
			for i := range uint64(steps) {
				damageTickets(s.Begin(i+1, int64(i+1)), random, members)
				if replica == 1 && i == seed%steps {
					if _, err := s.ReadFrom(bytes.NewReader(encoded(s))); err != nil {
						t.Fatalf("seed %d: %v", seed, err)
					}
				}
			}
			s.SetFeatureVersion(features.V4)
			states[replica] = encoded(s)
			tx := s.Begin(steps+1, steps)
			pool, _ := tx.MakeSet("pool")
			for id := range tx.LastToken() {
				if m, ok := pool.GiveBack(id + 1); ok && !pool.Has(m) {
					t.Fatalf("seed %d: removed member %s has a ticket", seed, m)
				}
			}
			pool.SetClock(0)
			left := pool.notes != nil && !pool.notes.empty() || pool.Tickets() > 0
			tx.Done()
			if left || tx.Attachments().Count("1") > 0 {
				t.Fatalf("seed %d: tickets or their attachments are left", seed)
			}
		}
		if !bytes.Equal(states[0], states[1]) {
			t.Errorf("seed %d: the replicas differ", seed)
		}
	}
}

// damageTickets makes a random change to a pool whose tickets have arbitrary IDs.
func damageTickets(tx *Tx, random *rand.Rand, members []string) {
	defer tx.Done()
	i, id, action := random.IntN(len(members)), 1+random.Uint64N(12), random.IntN(10)
	m := members[i]
	pool, _ := tx.MakeSet("pool")
	pool.Add("permanent")
	pool.SetClock(1)
	switch {
	case action == 0:
		pool.Remove(m)
		members[i] += "+" // a snapshot does not say which tickets count for a member that has returned
	case action < 3:
		pool.GiveBack(id)
	default:
		pool.Add(m)
		tx.Done()
		tx.UnderLease([]string{"", "1"}[action%2])
		defer tx.UnderLease("")
		pool, _ = tx.MakeSet("pool")
		pool.Give(Ticket{id, m, tx.Clocks().LeaseTime() + 1 + random.Int64N(40)})
	}
}
