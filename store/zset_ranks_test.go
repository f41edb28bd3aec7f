package store

import (
	"strconv"
	"testing"

	"pgregory.net/rapid"
)

func TestRemoveRanksEqualsRemovingEach(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		size, scores := rapid.SampledFrom([]int{5, 200, 3000}).Draw(t, "size"), rapid.IntRange(1, 5000).Draw(t, "scores")
		from := rapid.IntRange(0, size-1).Draw(t, "from")
		to := from + rapid.IntRange(1, size-from).Draw(t, "count")
		var hashes [2]uint64
		for i := range hashes {
			s := New(testSlot)
			tx := s.Begin(1, 1000)
			z, _ := tx.MakeZSet("k")
			for m := range size {
				z.Put(strconv.Itoa(m), float64(m%scores))
				z.SetMemberDeadline(strconv.Itoa(m), int64(m%3*9000))
			}
			tx.Done()
			before, frozen := s.Hash(), s.Freeze()
			z, _ = tx.MakeZSet("k")
			for rank := to - 1; rank >= from && i == 0; rank-- {
				m, _ := z.At(rank)
				z.Remove(m)
			}
			if i == 1 {
				tx.RemoveRanks("k", from, to)
			}
			tx.Done()
			if hashes[i] = s.Hash(); frozen.Hash() != before {
				t.Fatal("a snapshot has changed")
			}
			if err := tx.CheckInvariants(); err != nil {
				t.Fatal(err)
			}
		}
		if hashes[0] != hashes[1] {
			t.Fatal("the results differ")
		}
	})
}
