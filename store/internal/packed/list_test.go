package packed

import (
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// modelList is a List with the slice that it must equal.
type modelList struct {
	List
	model []string
}

// spot draws an index up to last: an end, or anywhere.
func spot(t *rapid.T, last int) int {
	return rapid.OneOf(rapid.Just(0), rapid.Just(last), rapid.IntRange(0, last)).Draw(t, "spot")
}

// insert adds a run of items at one index, or each after the last. With long ones, it makes several groups.
func (l *modelList) insert(t *rapid.T) {
	i, advances := spot(t, len(l.model)), rapid.Bool().Draw(t, "advances")
	kinds := rapid.SliceOfN(items, 1, 3).Draw(t, "items")
	for n := rapid.SampledFrom([]int{1, 5, 70, 300}).Draw(t, "n"); n > 0; n-- {
		l.Insert(i, Item{Value: kinds[n%len(kinds)]})
		l.model = slices.Insert(l.model, i, kinds[n%len(kinds)])
		if advances {
			i++
		}
	}
}

func (l *modelList) remove(t *rapid.T, k *keeper) {
	i := spot(t, len(l.model))
	for n := rapid.SampledFrom([]int{1, 70, 300}).Draw(t, "n"); n > 0 && len(l.model) > 0; n-- {
		i = min(i, len(l.model)-1)
		if got := k.keep(l.Remove(i)); got != l.model[i] {
			t.Fatalf("removed %q, want %q", got, l.model[i])
		}
		l.model = slices.Delete(l.model, i, i+1)
	}
}

func (l *modelList) removeEach(t *rapid.T) {
	period, sparse := rapid.IntRange(1, 200).Draw(t, "period"), rapid.Bool().Draw(t, "sparse")
	var indexes []int
	var want, got []string
	for i, from := spot(t, len(l.model))-1, spot(t, len(l.model)); i >= from; i-- {
		if (i%period == 0) == sparse {
			indexes, want = append(indexes, i), append(want, l.model[i])
			l.model = slices.Delete(l.model, i, i+1)
		}
	}
	if len(indexes) > 0 {
		l.RemoveEach(indexes, func(v string) { got = append(got, v) })
	}
	if !slices.Equal(got, want) {
		t.Fatalf("removed %q, want %q", got, want)
	}
}

func (l *modelList) replace(t *rapid.T, k *keeper) {
	v := items.Draw(t, "v")
	for i := spot(t, len(l.model)); i < min(len(l.model), spot(t, len(l.model))); i++ {
		if old := k.keep(l.Replace(i, v)); old != l.model[i] {
			t.Fatalf("replaced %q, want %q", old, l.model[i])
		}
		l.model[i] = v
	}
}

func (l *modelList) check(t *rapid.T, k *keeper) {
	var all, back []string
	l.Each(0, l.Len(), func(v string) bool { all = append(all, v); return true })
	from, to := spot(t, len(l.model)), spot(t, len(l.model))
	from, to = min(from, to), max(from, to)
	l.EachBack(from, to, func(v string) bool { back = append(back, v); return true })
	slices.Reverse(back)
	if !slices.Equal(all, l.model) || !slices.Equal(back, l.model[from:to]) {
		t.Fatalf("the list has %q, and in [%d, %d) backward %q; want %q", all, from, to, back, l.model)
	}
	l.Each(from, min(to, from+3), func(v string) bool {
		if k.keep(v) != l.model[from] || k.keep(l.At(from)) != v {
			t.Fatalf("item %d is %q and %q, want %q", from, v, l.At(from), l.model[from])
		}
		from++
		return true
	})
	for _, g := range l.groups {
		if len(g.blocks) == 0 || len(g.blocks) > groupBlocks || l.newGroup(g.blocks).n != g.n {
			t.Fatalf("a group of %d items has %d blocks with %d", g.n, len(g.blocks), l.newGroup(g.blocks).n)
		}
		for _, b := range g.blocks {
			if b.n == 0 || b.n > blockItems || len(b.text) > blockBytes+2*maxSharingItem {
				t.Fatalf("a block has %d items in %d bytes", b.n, len(b.text))
			}
		}
	}
}

// checkSplices applies the edits between two lists to a model of the first.
func checkSplices(t *rapid.T, a, b *modelList) {
	got := slices.Clone(a.model)
	Splices(&a.List, &b.List, func(from, to, removed int) { got = slices.Replace(got, from, from+removed, b.model[from:to]...) })
	if !slices.Equal(got, b.model) {
		t.Fatalf("the splices give %q, want %q", got, b.model)
	}
}

func TestListAgainstSlice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		all, k := []*modelList{{}}, &keeper{}
		for range 16 {
			l := all[rapid.IntRange(0, len(all)-1).Draw(t, "which")]
			switch rapid.IntRange(0, 9).Draw(t, "op") {
			case 0:
				all = append(all[max(0, len(all)-2):], &modelList{l.Clone(), slices.Clone(l.model)})
			case 1:
				l.remove(t, k)
			case 2:
				l.removeEach(t)
			case 3:
				l.replace(t, k)
			case 4:
				from, to := spot(t, len(l.model)/4), len(l.model)-spot(t, len(l.model))
				l.Keep(from, to)
				l.model = l.model[from:max(from, to)]
			default:
				l.insert(t)
			}
			for _, other := range all {
				other.check(t, k)
			}
			checkSplices(t, all[0], l)
			checkCompare(t, l.Compare, l.model, items.Draw(t, "wanted"))
		}
		k.check(t)
	})
}

func (l *List) countBlocks() (blocks, capacity int) {
	for _, g := range l.groups {
		for _, b := range g.blocks {
			blocks++
			capacity += max(len(b.text), b.Capacity())
		}
	}
	return blocks, capacity
}

// However a list grows and shrinks, its blocks and groups stay well filled.
func TestListsStayDense(t *testing.T) {
	const n = 3 * groupBlocks * blockItems
	for name, c := range map[string]struct {
		at     func(length int) int
		blocks int
	}{
		"front":           {func(int) int { return 0 }, n / blockItems},
		"back":            {func(length int) int { return length }, n / blockItems},
		"middle":          {func(length int) int { return length / 2 }, 3 * n / blockItems},
		"after the first": {func(length int) int { return min(1, length) }, 3 * n / blockItems},
	} {
		var l List
		for range n {
			l.Insert(c.at(l.Len()), Item{Value: "1234567"})
		}
		if blocks, capacity := l.countBlocks(); blocks > c.blocks || len(l.groups) > 2*blocks/groupBlocks+1 || capacity > 5*n {
			t.Errorf("%s: %d groups, %d blocks and %d bytes for %d items", name, len(l.groups), blocks, capacity, n)
		}
		for i := n - 1; i >= 0; i-- {
			if i%20 != 0 {
				l.Remove(i)
			}
		}
		if blocks, _ := l.countBlocks(); blocks > l.Len()/(blockItems/4)+len(l.groups) || len(l.groups) > blocks/(groupBlocks/4)+1 {
			t.Errorf("%s: %d groups and %d blocks remain for %d items", name, len(l.groups), blocks, l.Len())
		}
	}
}

func TestSplicesFollowTheChanges(t *testing.T) {
	for _, suffix := range []string{"", strings.Repeat("x", maxSharingItem)} {
		var l List
		for i := range 3 * groupBlocks * blockItems {
			l.Insert(i, Item{Value: strconv.Itoa(i) + suffix})
		}
		old := l.Clone()
		l.Insert(4001, Item{Value: "new"})
		l.Remove(300)
		l.Insert(l.Len(), Item{Value: "last"})
		var splices [][3]int
		Splices(&old, &l, func(from, to, removed int) {
			if from < to || removed > 0 {
				splices = append(splices, [3]int{from, to, removed})
			}
		})
		if want := [][3]int{{300, 300, 1}, {4000, 4001, 0}, {old.Len(), l.Len(), 0}}; !slices.Equal(splices, want) {
			t.Errorf("got %v, want %v", splices, want)
		}
	}
}

// Nothing counts the spare capacity of a list, so only its ends may have much.
func TestBlocksInTheMiddleHaveLittleSpareCapacity(t *testing.T) {
	const n = 2000
	long, short := strings.Repeat("x", maxSharingItem+1), strings.Repeat("x", 40)
	for name, c := range map[string]struct {
		fill string
		edit func(l *List, i int)
	}{
		"short items replace long ones": {long, func(l *List, i int) { l.Replace(i, short) }},
		"they come between long ones":   {long, func(l *List, i int) { l.Insert(i, Item{Value: short}) }},
		"they replace longer ones":      {long[1:], func(l *List, i int) { l.Replace(i, short) }},
		"half of the items are removed": {short, func(l *List, i int) { l.Remove(i) }},
	} {
		var l List
		for i := range n {
			l.Insert(i, Item{Value: c.fill})
		}
		for i := n - 2; i > 0; i -= 2 {
			c.edit(&l, i)
		}
		text := 0
		l.Each(0, l.Len(), func(v string) bool { text += len(v); return true })
		if _, capacity := l.countBlocks(); capacity > text+text/4 {
			t.Errorf("%s: %d bytes for %d of text", name, capacity, text)
		}
	}
}
