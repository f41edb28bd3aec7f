package store

import (
	"math/rand/v2"
	"strings"
	"testing"

	"coordd/internal/testing/short"
)

// A patched string must be indistinguishable from one that is rewritten whole, and must
// leave snapshots and earlier reads unchanged.
func TestPatchStringMatchesPut(t *testing.T) {
	short.Skip(t)
	slot := func(string) uint16 { return 0 }
	patched, rewritten := New(slot), New(slot)
	rng := rand.New(rand.NewPCG(1, 2))
	var want []byte
	for step := range uint64(1000) {
		frozen, hash, old := patched.Freeze(), patched.Hash(), string(want)
		a, b := patched.Begin(step+1, 1), rewritten.Begin(step+1, 1)
		read, _, _ := a.Get("k")
		p := Patch{rng.IntN(len(want) + 3*pageSize), strings.Repeat(string(rune('a'+step%26)), rng.IntN(1<<rng.IntN(13)))}
		want = append(want, make([]byte, max(0, p.Offset+len(p.Data)-len(want)))...)
		copy(want[p.Offset:], p.Data)
		a.PatchString("k", p)
		b.Put("k", string(want))
		v, _, _ := a.StringValue("k")
		from := rng.IntN(len(want) + 1)
		to := from + rng.IntN(len(want))
		if v.Slice(from, to) != string(want[from:min(to, len(want))]) || v.String() != string(want) {
			t.Fatalf("step %d: wrong value", step)
		}
		if got, want := a.Memory("k", 5), b.Memory("k", 5); got != want {
			t.Fatalf("step %d: memory %d, want %d", step, got, want)
		}
		for _, tx := range []*Tx{a, b} {
			switch step % 50 {
			case 10:
				tx.SetDeadline("k", 1000)
			case 20:
				tx.Rename("k", "other")
				tx.CopyTo(tx, "other", "k")
			case 49:
				want = want[:min(len(want), 9000)]
				tx.Set("k", string(want))
			}
			tx.Done()
		}
		if patched.Hash() != rewritten.Hash() || a.Grown(0) != b.Grown(0) {
			t.Fatalf("step %d: the stores differ", step)
		}
		if frozen.Hash() != hash || read != old {
			t.Fatalf("step %d: a snapshot or an earlier read changed", step)
		}
	}
}
