package seq

import (
	"slices"
	"sort"
	"testing"

	"pgregory.net/rapid"
)

// sequence is a Seq and the slice that it must equal.
type sequence struct {
	seq   Seq[int]
	model []int
}

func TestAgainstSlice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all := []*sequence{{}}
		pick := func(t *rapid.T) *sequence { return all[rapid.IntRange(0, len(all)-1).Draw(t, "which")] }
		t.Repeat(map[string]func(*rapid.T){
			"insert": func(t *rapid.T) { pick(t).insert(t) },
			"remove": func(t *rapid.T) { pick(t).remove(t) },
			"delete": func(t *rapid.T) {
				q := pick(t)
				from := q.spot(t, len(q.model))
				if to := from + q.spot(t, len(q.model)-from); to > from {
					Delete(&q.seq, from, to)
					q.model = slices.Delete(q.model, from, to)
				}
			},
			"replace": func(t *rapid.T) {
				q := pick(t)
				if len(q.model) == 0 {
					return
				}
				i := rapid.IntRange(0, len(q.model)-1).Draw(t, "i")
				if old := Replace(&q.seq, Seek(&q.seq, i), -i); old != q.model[i] {
					t.Fatalf("replaced %d, want %d", old, q.model[i])
				}
				q.model[i] = -i
			},
			"clone": func(t *rapid.T) {
				q := pick(t)
				if len(all) == 4 {
					all = slices.Delete(all, 0, 1)
				}
				all = append(all, &sequence{Clone(&q.seq), slices.Clone(q.model)})
			},
			"": func(t *rapid.T) {
				for _, q := range all {
					q.check(t)
				}
			},
		})
	})
}

// spot draws an index: an end, or anywhere.
func (q *sequence) spot(t *rapid.T, max int) int {
	return rapid.OneOf(rapid.Just(0), rapid.Just(max), rapid.IntRange(0, max)).Draw(t, "spot")
}

func (q *sequence) insert(t *rapid.T) {
	i := q.spot(t, len(q.model))
	for n := rapid.IntRange(1, 400).Draw(t, "n"); n > 0; n-- {
		Insert(&q.seq, Seek(&q.seq, i), n)
		q.model = slices.Insert(q.model, i, n)
	}
}

func (q *sequence) remove(t *rapid.T) {
	for n := rapid.IntRange(1, 400).Draw(t, "n"); n > 0 && len(q.model) > 0; n-- {
		i := q.spot(t, len(q.model)-1)
		if got := Remove(&q.seq, Seek(&q.seq, i)); got != q.model[i] {
			t.Fatalf("removed %d, want %d", got, q.model[i])
		}
		q.model = slices.Delete(q.model, i, i+1)
	}
}

func (q *sequence) check(t *rapid.T) {
	n := len(q.model)
	if q.seq.n != n {
		t.Fatalf("length %d, want %d", q.seq.n, n)
	}
	for i, v := range q.model {
		at := Seek(&q.seq, i)
		if At(&q.seq, i) != v || Index(&q.seq, at) != i {
			t.Fatalf("element %d is %d, want %d", i, At(&q.seq, i), v)
		}
		if before, ok := Before(&q.seq, at); ok != (i > 0) || ok && before != q.model[i-1] {
			t.Fatalf("before element %d: %d, %v", i, before, ok)
		}
	}
	if Index(&q.seq, Seek(&q.seq, n)) != n || Seek(&q.seq, n) != End(&q.seq) {
		t.Fatal("the end is not at the end")
	}
	if !slices.Equal(slices.Concat(slices.Collect(Chunks(&q.seq))...), q.model) {
		t.Fatal("the chunks do not add up to the sequence")
	}
	from := n / 3
	to := max(from, n-3)
	var there, back []int
	Each(&q.seq, from, to, func(v int) bool { there = append(there, v); return true })
	EachBack(&q.seq, from, to, func(v int) bool { back = append(back, v); return true })
	slices.Reverse(back)
	if !slices.Equal(there, q.model[from:to]) || !slices.Equal(back, q.model[from:to]) {
		t.Fatalf("[%d,%d) has %d items, and %d backwards, or others", from, to, len(there), len(back))
	}
	for i := range q.seq.chunks {
		if l := len(q.seq.chunks[i].items); l == 0 || l > ChunkSize {
			t.Fatalf("chunk of %d items", l)
		}
	}
}

func TestSmallChunksMerge(t *testing.T) {
	var q Seq[int]
	for i := range 100 * ChunkSize {
		Insert(&q, End(&q), i)
	}
	for i := q.n - 1; i >= 0; i-- {
		if i%20 != 0 {
			Remove(&q, Seek(&q, i))
		}
	}
	if most := q.n/(ChunkSize/4) + 1; len(q.chunks) > most {
		t.Errorf("%d items in %d chunks, want no more than %d", q.n, len(q.chunks), most)
	}
}

func TestSearch(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var q Seq[int]
		var model []int
		for _, v := range rapid.SliceOfN(rapid.IntRange(0, 300), 0, 600).Draw(t, "values") {
			before := func(at int) bool { return at < v }
			at := Search(&q, before)
			i := sort.SearchInts(model, v)
			if Index(&q, at) != i {
				t.Fatalf("%d is at %d, want %d", v, Index(&q, at), i)
			}
			Insert(&q, at, v)
			model = slices.Insert(model, i, v)
		}
	})
}

// The chunks of a list that grows at an end, a queue for instance, are full.
func TestChunksAreFullAtTheEnds(t *testing.T) {
	for name, at := range map[string]func(*Seq[int]) Cursor{
		"front": func(*Seq[int]) Cursor { return Cursor{} },
		"back":  End[int],
	} {
		var q Seq[int]
		for i := range 100 * ChunkSize {
			Insert(&q, at(&q), i)
		}
		if len(q.chunks) != 100 {
			t.Errorf("%s: %d chunks for 100 times %d items", name, len(q.chunks), ChunkSize)
		}
	}
}
