package packed

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

const prefix = "key"

func empty() Block { return Open(prefix+"\x00", len(prefix)) }

var words = rapid.OneOf(rapid.StringMatching(`[ab\x00\x7f]{0,3}`), rapid.Just(strings.Repeat("\xff", MaxWord)))

// check compares a block with its model, also after Open. each and back must visit [from, to).
func check[T comparable](t *rapid.T, b Block, want []T, at func(Block, int) T, each, back func(b Block, from, to int, f func(T) bool)) {
	text, offset := b.Text()
	if text[:offset] != prefix {
		t.Fatalf("the text begins with %q", text[:offset])
	}
	for _, b := range []Block{b, Open(strings.Clone(text), offset)} {
		if b.Len() != len(want) {
			t.Fatalf("%d records, want %d", b.Len(), len(want))
		}
		for i := range want {
			if got := at(b, i); got != want[i] {
				t.Fatalf("record %d is %v, want %v", i, got, want[i])
			}
		}
	}
	from := rapid.IntRange(0, len(want)).Draw(t, "from")
	to := rapid.IntRange(from, len(want)).Draw(t, "to")
	for i, visit := range []func(Block, int, int, func(T) bool){each, back} {
		if visit == nil {
			continue
		}
		var got []T
		visit(b, from, to, func(v T) bool { got = append(got, v); return true })
		if i == 1 {
			slices.Reverse(got)
		}
		if !slices.Equal(got, want[from:to]) {
			t.Fatalf("visited %v, want %v", got, want[from:to])
		}
	}
}

// keeper checks that strings which were read stay as they were.
type keeper struct{ read, copies []string }

func (k *keeper) keep(s string) string {
	k.read, k.copies = append(k.read, s), append(k.copies, strings.Clone(s))
	return s
}

func (k *keeper) check(t *rapid.T) {
	for i, s := range k.read {
		if s != k.copies[i] {
			t.Fatalf("%q has become %q", k.copies[i], s)
		}
	}
}

func TestStrings(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b, want, k := empty(), []string{}, keeper{}
		for i := range rapid.SampledFrom([]int{0, 126}).Draw(t, "start") { // the count grows to two bytes
			b, want = b.Strings().Append(strconv.Itoa(i)), append(want, strconv.Itoa(i))
		}
		for range 20 {
			v := rapid.OneOf(words, rapid.Just("7")).Draw(t, "v")
			i, removed := slices.Index(want, v), false
			if b.Strings().Has(v) != (i >= 0) {
				t.Fatalf("Has is wrong for %q in %q", v, want)
			}
			if b, removed = b.Strings().Remove(v); removed {
				want = slices.Delete(want, i, i+1)
			} else {
				b, want = b.Strings().Append(v), append(want, v)
			}
			var all []string
			b.Strings().Each(func(v string) bool { all = append(all, k.keep(v)); return true })
			check(t, b, want, func(b Block, i int) string { return k.keep(b.Strings().At(i)) }, nil, nil)
			if !slices.Equal(all, want) {
				t.Fatalf("visited %q, want %q", all, want)
			}
		}
		k.check(t)
	})
}

// items has strings on both sides of each limit of the encoding.
var items = rapid.OneOf(
	words,
	rapid.Map(rapid.Int64(), func(i int64) string { return strconv.FormatInt(i, 10) }),
	rapid.SampledFrom([]string{"-0", "01", "+1", "4611686018427387903", "4611686018427387904", "-4611686018427387904", "-4611686018427387905"}),
	rapid.Map(rapid.SampledFrom([]int{63, 64, maxSharingItem, maxSharingItem + 1}), func(n int) string { return strings.Repeat("x", n) }),
)

// checkCompare compares the results of a Compare method with its model, in both directions.
func checkCompare(t *rapid.T, compare func(string, bool, func(bool) bool), model []string, v string) {
	var want []bool
	for _, item := range model {
		want = append(want, item == v)
	}
	for _, fromEnd := range []bool{false, true} {
		var got []bool
		limit := rapid.SampledFrom([]int{1, 70, math.MaxInt}).Draw(t, "limit")
		compare(v, fromEnd, func(equal bool) bool { got = append(got, equal); return len(got) < limit })
		if !slices.Equal(got, want[:min(limit, len(want))]) {
			t.Fatalf("comparing with %q gives %v, want %v", v, got, want)
		}
		slices.Reverse(want)
	}
}

func TestItems(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b, want, k := empty(), []string{}, keeper{}
		for range rapid.SampledFrom([]int{0, 126}).Draw(t, "start") { // the count grows to two bytes
			b, want = b.Items().Insert(0, Item{Value: "x"}), append(want, "x")
		}
		for range 20 {
			v, i, old := items.Draw(t, "v"), rapid.IntRange(0, len(want)).Draw(t, "i"), ""
			if got, length := ItemLen(v), len(AppendItem(nil, v)); got != length {
				t.Fatalf("the record of %q has %d bytes, not %d", v, length, got)
			}
			switch op := rapid.IntRange(0, 9).Draw(t, "op"); {
			case op < 5 || i == len(want):
				b, want = b.Items().Insert(i, Item{Value: v}), slices.Insert(want, i, v)
			case op < 7:
				if b, old = b.Items().Replace(i, v); k.keep(old) != want[i] {
					t.Fatalf("replaced %q, want %q", old, want[i])
				}
				want[i] = v
			case op < 9:
				if b, old = b.Items().Remove(i); k.keep(old) != want[i] {
					t.Fatalf("removed %q, want %q", old, want[i])
				}
				want = slices.Delete(want, i, i+1)
			default:
				to := rapid.IntRange(i, len(want)).Draw(t, "keep")
				var removed []string
				b = b.Items().Keep(i, to, func(v string) { removed = append(removed, k.keep(v)) })
				if !slices.Equal(removed, slices.Concat(want[:i], want[to:])) {
					t.Fatalf("keeping [%d, %d) of %q removed %q", i, to, want, removed)
				}
				want = want[i:to]
			}
			adapt := func(each func(Items, int, int, func(string) bool) bool) func(Block, int, int, func(string) bool) {
				return func(b Block, from, to int, f func(string) bool) {
					each(b.Items(), from, to, func(v string) bool { return f(k.keep(v)) })
				}
			}
			check(t, b, want, func(b Block, i int) string { return k.keep(b.Items().At(i)) }, adapt(Items.Each), adapt(Items.EachBack))
			checkCompare(t, b.Items().Compare, want, v)
		}
		k.check(t)
	})
}

func TestOnlyTheFirstEditCopies(t *testing.T) {
	b, _ := empty().Pairs().Put("name", "first", nil)
	text, offset := b.Text()
	shared, clone := Open(strings.Clone(text), offset), b.Clone()
	edited, _ := shared.Pairs().Put("name", "other", nil)
	if allocs := testing.AllocsPerRun(10, func() { b, _ = b.Pairs().Put("name", "again", nil) }); allocs > 0 {
		t.Errorf("an edit of an owned text made %v allocations", allocs)
	}
	for want, blocks := range map[string][]Block{"first": {shared, clone}, "other": {edited}, "again": {b}} {
		for _, block := range blocks {
			if got, _ := block.Pairs().Get("name"); got != want {
				t.Errorf("got %q, want %q", got, want)
			}
		}
	}
}

func TestShrinkingReturnsCapacity(t *testing.T) {
	b := empty()
	for range 100 {
		b = b.Items().Insert(0, Item{Value: strings.Repeat("x", 50)})
	}
	for b.Len() > 1 {
		b, _ = b.Items().Remove(0)
		if size := len(b.text); b.Capacity() > 3*size+2 || b.Trimmed().Capacity() > size+size/4+16 {
			t.Fatalf("%d bytes have a capacity of %d, and of %d when trimmed", size, b.Capacity(), b.Trimmed().Capacity())
		}
	}
}

func TestPairs(t *testing.T) {
	type pair struct{ name, value string }
	rapid.Check(t, func(t *rapid.T) {
		b, want, k := empty(), []pair{}, keeper{}
		precedes := rapid.SampledFrom([]func(a, b string) bool{nil, cmp.Less[string]}).Draw(t, "order")
		for range 25 {
			p := pair{words.Draw(t, "name"), items.Draw(t, "value")}
			i := slices.IndexFunc(want, func(at pair) bool { return at.name == p.name })
			if v, ok := b.Pairs().Get(p.name); b.Pairs().Index(p.name) != i || ok != (i >= 0) || ok && k.keep(v) != want[i].value {
				t.Fatalf("%q has %q, %v in %q", p.name, v, ok, want)
			}
			var added, removed bool
			if rapid.Bool().Draw(t, "put") {
				b, added = b.Pairs().Put(p.name, p.value, precedes)
				if added {
					want = append(want, p)
				} else {
					want[i] = p
				}
				if precedes != nil {
					slices.SortFunc(want, func(a, b pair) int { return cmp.Compare(a.name, b.name) })
				}
			} else if b, removed = b.Pairs().Remove(p.name); i >= 0 {
				want = slices.Delete(want, i, i+1)
			}
			if added && i >= 0 || removed && i < 0 {
				t.Fatalf("added %v, removed %v, at %d", added, removed, i)
			}
			var all []pair
			b.Pairs().Each(func(name, value string) bool { all = append(all, pair{k.keep(name), k.keep(value)}); return true })
			check(t, b, want, func(b Block, i int) pair {
				name, value := b.Pairs().At(i)
				return pair{k.keep(name), k.keep(value)}
			}, nil, nil)
			if !slices.Equal(all, want) {
				t.Fatalf("visited %q, want %q", all, want)
			}
		}
		k.check(t)
	})
}

func TestInts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		b, want := empty(), []int64{}
		for range 40 {
			v := rapid.OneOf(rapid.Int64Range(-3, 3), rapid.Int64()).Draw(t, "v")
			i, found := slices.BinarySearch(want, v)
			has, add, changed := b.Ints().Has(v), rapid.Bool().Draw(t, "add"), false
			if add {
				if changed = !has; changed {
					b = b.Ints().Add(v)
				}
			} else {
				b, changed = b.Ints().Remove(v)
			}
			if has != found || changed != (add != found) {
				t.Fatalf("%d in %d: has %v, changed %v", v, want, has, changed)
			}
			if changed && add {
				want = slices.Insert(want, i, v)
			} else if changed {
				want = slices.Delete(want, i, i+1)
			}
			var all []int64
			b.Ints().Each(func(v int64) bool { all = append(all, v); return true })
			check(t, b, want, func(b Block, i int) int64 { return b.Ints().At(i) }, nil, nil)
			if !slices.Equal(all, want) {
				t.Fatalf("visited %d, want %d", all, want)
			}
			check(t, Open(string(AppendInts([]byte(prefix), want)), len(prefix)), want, func(b Block, i int) int64 { return b.Ints().At(i) }, nil, nil)
		}
	})
}

func TestScores(t *testing.T) {
	type scored struct {
		m     string
		score float64
	}
	rapid.Check(t, func(t *rapid.T) {
		b, want, k := empty(), []scored{}, keeper{}
		for range 40 {
			s := scored{words.Draw(t, "m"), rapid.SampledFrom([]float64{math.Inf(-1), -1, 0, 5e-324, 0.1, 1, 1, math.Inf(1)}).Draw(t, "score")}
			i := slices.IndexFunc(want, func(at scored) bool { return at.m == s.m })
			if rank, score := b.Scores().Find(s.m); rank != i || i >= 0 && score != want[i].score {
				t.Fatalf("%q has rank %d and score %v in %v", s.m, rank, score, want)
			}
			if i >= 0 && rapid.IntRange(0, 3).Draw(t, "op") == 0 {
				to := rapid.IntRange(i, len(want)).Draw(t, "end")
				b, want = b.Scores().Remove(i, to), slices.Delete(want, i, to)
			} else {
				b = b.Scores().Put(s.m, s.score)
				want = append(slices.DeleteFunc(want, func(at scored) bool { return at.m == s.m }), s)
				slices.SortFunc(want, func(a, b scored) int { return cmp.Or(cmp.Compare(a.score, b.score), cmp.Compare(a.m, b.m)) })
			}
			above := slices.IndexFunc(append(want, scored{score: math.Inf(1)}), func(at scored) bool { return at.score >= s.score })
			if got := b.Scores().Search(func(_ string, score float64) bool { return score < s.score }); got != above {
				t.Fatalf("score %v begins at rank %d in %v", s.score, got, want)
			}
			adapt := func(each func(Scores, int, int, func(string, float64) bool)) func(Block, int, int, func(scored) bool) {
				return func(b Block, from, to int, f func(scored) bool) {
					each(b.Scores(), from, to, func(m string, score float64) bool { return f(scored{k.keep(m), score}) })
				}
			}
			check(t, b, want, func(b Block, i int) scored { m, score := b.Scores().At(i); return scored{k.keep(m), score} }, adapt(Scores.Each), adapt(Scores.EachBack))
		}
		k.check(t)
	})
}

// Every version that was cloned, and every text that was read, stays as it was.
func TestEntries(t *testing.T) {
	type entry struct {
		millis, seq uint64
		text        string
	}
	read := func(e *Entries) (all []entry) {
		for i := range e.Len() {
			millis, seq := e.ID(i)
			all = append(all, entry{millis, seq, e.Text(i)})
		}
		return all
	}
	rapid.Check(t, func(t *rapid.T) {
		e, want := &Entries{}, []entry{}
		var checks []func() bool
		for range 40 {
			switch op := rapid.IntRange(0, 7).Draw(t, "op"); {
			case op < 5:
				added := entry{rapid.Uint64().Draw(t, "millis"), rapid.Uint64().Draw(t, "seq"), strings.Repeat(words.Draw(t, "text"), 2)}
				e.Append(added.millis, added.seq, []byte(added.text))
				want = append(want, added)
			case op == 5:
				from := rapid.IntRange(0, len(want)).Draw(t, "from")
				to := rapid.IntRange(from, len(want)).Draw(t, "to")
				e.Delete(from, to)
				want = slices.Delete(want, from, to)
			case op == 6:
				e.Shrink()
			default:
				old, had := e, slices.Clone(want)
				other := old.Clone()
				e = new(old.Clone())
				other.Append(1, 2, []byte("other"))
				checks = append(checks, func() bool { return slices.Equal(read(old), had) && other.Text(len(had)) == "other" })
			}
			got, had := read(e), slices.Clone(want)
			checks = append(checks, func() bool { return slices.Equal(got, had) })
			if 2*e.deleted > len(e.data) {
				t.Fatalf("%d of %d bytes are deleted", e.deleted, len(e.data))
			}
		}
		for i, ok := range checks {
			if !ok() {
				t.Fatalf("check %d has failed", i)
			}
		}
	})
}

func TestParseIntIsCanonical(t *testing.T) {
	for s, ok := range map[string]bool{
		"0": true, "-1": true, "9223372036854775807": true, "-9223372036854775808": true,
		"": false, "-": false, "+1": false, "-0": false, "01": false, "1 ": false, "1a": false, "--1": false,
		"9223372036854775808": false, "-9223372036854775809": false, "10000000000000000000": false,
	} {
		v, got := ParseInt(s)
		if got != ok || ok && strconv.FormatInt(v, 10) != s {
			t.Errorf("%q: %d, %v", s, v, got)
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		want := rapid.Int64().Draw(t, "n")
		if v, ok := ParseInt(strconv.FormatInt(want, 10)); !ok || v != want {
			t.Fatalf("%d: %d, %v", want, v, ok)
		}
	})
}
