package seq

import (
	"math/rand/v2"
	"slices"
	"testing"
)

func TestRanksAcrossBlocks(t *testing.T) {
	var q Seq[int32]
	var want []int32
	for v := range int32(3 * blockChunks * ChunkSize) {
		Insert(&q, End(&q), v)
		want = append(want, v)
	}
	rng := rand.New(rand.NewPCG(1, 2))
	for step := range 300 {
		at := []int{0, rng.IntN(q.n), q.n}[rng.IntN(3)]
		switch count := rng.IntN(2 * ChunkSize); rng.IntN(5) {
		case 0:
			q = Clone(&q)
			Delete(&q, q.n-count-1, q.n)
			Delete(&q, 0, count+1)
			want = want[count+1 : len(want)-count-1]
		case 1:
			at = min(at, q.n-count)
			for range count {
				Remove(&q, Seek(&q, at))
			}
			want = slices.Delete(want, at, at+count)
		default:
			for range count {
				Insert(&q, Seek(&q, at), int32(-step))
			}
			want = slices.Insert(want, at, slices.Repeat([]int32{int32(-step)}, count)...)
		}
		for i := step % 97; i < len(want); i += 97 {
			if At(&q, i) != want[i] || Index(&q, Seek(&q, i)) != i {
				t.Fatalf("step %d: rank %d holds %d, want %d", step, i, At(&q, i), want[i])
			}
		}
	}
}
