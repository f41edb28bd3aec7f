package deadline

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func compare(a, b Item) int { return cmp.Or(cmp.Compare(a.At, b.At), cmp.Compare(a.Pos, b.Pos)) }

// checkNode returns the capacity of the leaves below a node.
func checkNode(t rapid.TB, n *node) (capacity int) {
	count := len(n.items)
	if count == 0 || count > nodeMax || !slices.IsSortedFunc(n.items, compare) {
		t.Fatalf("a node has the items %v", n.items)
	}
	if n.children == nil {
		capacity = cap(n.items)
	} else {
		count = 0
	}
	for i, child := range n.children {
		count, capacity = count+child.count, capacity+checkNode(t, child)
		if n.items[i] != child.last() {
			t.Fatalf("child %d ends with %v, not %v", i, child.last(), n.items[i])
		}
	}
	if count != n.count {
		t.Fatalf("a node counts %d of %d items", n.count, count)
	}
	return capacity
}

func check(t rapid.TB, x *Index, model []Item) {
	want := map[Item]int{}
	for _, it := range model {
		want[it]++
	}
	if x.Len() != len(model) || !maps.Equal(x.Counts(), want) {
		t.Fatalf("%d items differ from the %d of the model", x.Len(), len(model))
	}
	if len(model) > 0 && x.First() != slices.MinFunc(model, compare) {
		t.Fatalf("the first is %v, want %v", x.First(), slices.MinFunc(model, compare))
	}
	if x.main.root != nil {
		checkNode(t, x.main.root)
	}
}

func TestIndexAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		random := rand.New(rand.NewPCG(rapid.Uint64().Draw(t, "seed"), 0))
		spread := rapid.SampledFrom([]int64{1, 5, 1000}).Draw(t, "spread") // with 1, copies of an item fill several leaves
		var x, clone Index
		var model, cloned []Item
		fill := func(x *Index, n int) {
			for range n {
				it := Item{random.Int64N(spread) - 2, random.Uint64N(2)}
				x.Add(it.At, it.Pos)
				model = append(model, it)
			}
		}
		for range 12 {
			switch n := random.IntN(400); rapid.IntRange(0, 5).Draw(t, "op") {
			case 0, 1:
				fill(&x, n)
			case 2:
				x.Remove(spread, 0) // absent
				for range min(2*n, len(model)) {
					i := random.IntN(len(model))
					x.Remove(model[i].At, model[i].Pos)
					model = slices.Delete(model, i, i+1)
				}
			case 3:
				var other Index
				fill(&other, n)
				x.Adopt(&other)
			case 4:
				x.Absorb(n)
			case 5:
				check(t, &clone, cloned)
				if clone, cloned = x.Clone(), slices.Clone(model); n%2 == 0 {
					x, clone = clone, x
				}
			}
			check(t, &x, model)
		}
		check(t, &clone, cloned)
	})
}

func TestALargeIndexIsDenseAndShrinks(t *testing.T) {
	const n = 60_000 // three levels
	random := rand.New(rand.NewPCG(1, 2))
	var x Index
	var model []Item
	for i := range n {
		model = append(model, Item{int64(i / 50), random.Uint64()}) // as pipelined writes with one TTL
		x.Add(model[i].At, model[i].Pos)
	}
	if capacity := checkNode(t, x.main.root); capacity > n+n/5 {
		t.Errorf("room for %d items", capacity)
	}
	if samples := x.Sample(2); samples[0].At != n/50/4 || samples[1].At != n/50/4*3 {
		t.Errorf("the samples are %v", samples)
	}
	clone, all := x.Clone(), slices.Clone(model)
	random.Shuffle(n, func(i, j int) { model[i], model[j] = model[j], model[i] })
	for _, left := range []int{n / 3, 500, 0} {
		for ; len(model) > left; model = model[1:] {
			x.Remove(model[0].At, model[0].Pos)
		}
		if check(t, &x, model); left > 0 && checkNode(t, x.main.root) > 2*left {
			t.Errorf("room for %d items, with %d left", checkNode(t, x.main.root), left)
		}
	}
	check(t, &clone, all)
}
