package keyspace

import (
	"cmp"
	"math/bits"
	"slices"
	"strings"

	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// SORT may read keys that it does not name: BY and GET make them out of patterns. Unless a hash tag
// keeps those in the group of the sorted key, the command runs in a store.Scratch.

// maxSortValues is how many values several GETs may make: there may be as many of them as
// elements.
const maxSortValues = 1 << 24

func sortKey(tx *store.Tx, args []string) resp.Reply { return sortReply(tx, args, true) }

func sortRO(tx *store.Tx, args []string) resp.Reply { return sortReply(tx, args, false) }

func sortReply(tx *store.Tx, args []string, stores bool) resp.Reply {
	o, refusal := parseSort(args[2:], stores)
	if refusal.IsError() {
		return refusal
	}
	elems, t, ok := o.sortable(tx, args[1])
	if !ok {
		return errs.WrongType
	}
	if o.stores && tx.Type(o.destination) == store.LockType {
		return errs.WrongType
	}
	if !o.affordable(tx, len(elems)) {
		return errs.OverBudget
	}
	if refusal := o.refuseHeld(tx, elems); refusal.IsError() {
		return refusal
	}
	if o.unsorted && t == store.SetType && o.stores {
		o.unsorted, o.by, o.alpha = false, sortPattern{}, true // the stored result must not depend on set order
	}
	if o.unsorted {
		if t == store.SetType {
			from, to := o.window(len(elems))
			elems = elems[from:to]
		} else if o.descending {
			slices.Reverse(elems)
		}
	} else if elems, ok = o.sort(tx, elems); !ok {
		return errSortScores
	}
	if len(o.get) > 1 && len(elems) > maxSortValues/len(o.get) {
		return errs.SortValues
	}
	if o.stores {
		return o.store(tx, elems)
	}
	return o.output(tx, elems, handler.NewReply(tx, resp.ArrayKind, len(elems)*max(1, len(o.get))))
}

// refuseHeld is commands.RefuseHeld for the keys that the patterns make of elems.
func (o *sortOptions) refuseHeld(tx *store.Tx, elems []string) resp.Reply {
	for _, p := range append([]sortPattern{o.by}, o.get...) {
		for i := 0; i < len(elems) && p.star && !p.itself && tx.Guarded(); i++ {
			if key := p.prefix + elems[i] + p.suffix; !tx.Use(key) {
				return core.Held(key)
			}
		}
	}
	return resp.Reply{}
}

// affordable reports whether the request may sort n elements, and counts that as work.
func (o *sortOptions) affordable(tx *store.Tx, n int) bool {
	const sortBytes, sortSteps = 64, 200 // for each element
	values := n
	if !o.unsorted {
		from, to := o.window(n)
		values = to - from
	}
	values = min(values*max(1, len(o.get)), max(values, maxSortValues)) // more are refused anyway
	core.Worked(tx, n+values, sortSteps)
	return core.MayAllocateV3(tx, n*sortBytes+values*core.ReplyElementBytes)
}

// sortable is what a key holds that can be sorted, in its own order. Of a list or sorted
// set that stays unsorted, it is only the part within LIMIT.
func (o *sortOptions) sortable(tx *store.Tx, key string) (elems []string, t store.Type, ok bool) {
	keep := func(v string) bool {
		elems = append(elems, v)
		return true
	}
	t = tx.Type(key)
	switch t {
	case store.ListType:
		l, _ := tx.List(key)
		from, to := o.needed(l.Len())
		l.Range(from, to, keep)
	case store.SetType:
		s, _ := tx.SetOf(key)
		s.Each(keep)
	case store.ZSetType:
		z, _ := tx.ZSet(key)
		from, to := o.needed(z.Len())
		z.Range(from, to, func(m string, _ float64) bool { return keep(m) })
	case store.NoneType:
	default:
		return nil, t, false
	}
	return elems, t, true
}

// weighted is an element with what it is sorted by.
type weighted struct {
	elem     string
	text     string
	known    bool // there is a text
	number   float64
	position int // in the input; breaks ties
}

// sort returns the elements within LIMIT, in order; false if one of them should have been a
// number.
func (o *sortOptions) sort(tx *store.Tx, elems []string) ([]string, bool) {
	const atOnce = 32 // bytes that are compared in a step
	size := 0
	all := make([]weighted, len(elems))
	for i, elem := range elems {
		w := weighted{elem: elem, text: elem, known: true, position: i}
		if o.by.given {
			w.text, w.known = o.by.lookup(tx, elem)
		}
		if !o.alpha && w.known {
			var ok bool
			if w.number, ok = sortNumber(w.text); !ok {
				return nil, false
			}
		}
		all[i] = w
		size += len(elem) + len(w.text)
	}
	core.Toiled(tx, size*bits.Len(uint(len(all)))/atOnce)
	from, to := o.window(len(all))
	all = smallest(all, to, func(a, b weighted) int {
		order := o.compare(a, b)
		if o.descending {
			order = -order
		}
		return cmp.Or(order, a.position-b.position)
	})
	for i := range all {
		elems[i] = all[i].elem
	}
	return elems[from:to], true
}

// smallest returns the k smallest items in order, in O(n log k). It overwrites all.
func smallest(all []weighted, k int, compare func(a, b weighted) int) []weighted {
	if k == 0 {
		return nil
	}
	kept, cut := all[:0], false
	for _, w := range all {
		if cut && compare(w, kept[k-1]) > 0 {
			continue
		}
		if kept = append(kept, w); len(kept) == 2*k {
			slices.SortFunc(kept, compare)
			kept, cut = kept[:k], true
		}
	}
	slices.SortFunc(kept, compare)
	return kept[:k]
}

// compare orders strings bytewise, as in the C locale, with missing values first.
// Equal numbers are ordered by element; equal strings compare as equal.
func (o *sortOptions) compare(a, b weighted) int {
	if !o.alpha {
		if a.number != b.number {
			return cmp.Compare(a.number, b.number)
		}
		return strings.Compare(a.elem, b.elem)
	}
	if !a.known || !b.known {
		return cmp.Compare(handler.OneOrZero(a.known).Int, handler.OneOrZero(b.known).Int)
	}
	return strings.Compare(a.text, b.text)
}

// sortNumber reads a number as strtod does in C: spaces may come before it, it ends
// at a NUL, and nothing at all is 0.
func sortNumber(text string) (float64, bool) {
	text, _, _ = strings.Cut(text, "\x00")
	if text == "" {
		return 0, true
	}
	return handler.ParseFloat(strings.TrimLeft(text, " \t\n\v\f\r"))
}

// needed returns the ranks to read from an ordered collection of n elements.
func (o *sortOptions) needed(n int) (from, to int) {
	if !o.unsorted {
		return 0, n
	}
	if from, to = o.window(n); o.descending {
		return n - to, n - from
	}
	return from, to
}

// window returns the part of n results that LIMIT selects.
func (o *sortOptions) window(n int) (from, to int) {
	size := int64(n)
	start := min(max(o.offset, 0), size)
	left := size - start
	if o.count >= 0 {
		left = min(left, o.count)
	}
	return int(start), int(start + left)
}

// output is the elements, or what GET makes of each.
func (o *sortOptions) output(tx *store.Tx, elems []string, found resp.Builder) resp.Reply {
	for _, elem := range elems {
		if len(o.get) == 0 {
			found.AddBulk(elem)
		}
		for _, pattern := range o.get {
			found.Add(handler.BulkOrNull(pattern.lookup(tx, elem)))
		}
	}
	return found.Reply()
}

// store keeps the output as a list; what is missing is an empty text.
func (o *sortOptions) store(tx *store.Tx, elems []string) resp.Reply {
	found := o.output(tx, elems, handler.NewValues(tx, len(elems)*max(1, len(o.get)))).Elems
	size := 0
	for _, v := range found { // GET may have found one long text many times
		size += len(v.Str) + core.ElementBytes
	}
	if size > core.MaxEntryGrowth {
		return errs.OOM
	}
	if !core.MayAllocateV3(tx, size) {
		return errs.OverBudget
	}
	tx.Grown(size)
	deleted := tx.Clear(o.destination)
	if len(found) == 0 {
		if deleted {
			core.Notify(tx, core.GenericEvents, "del", o.destination)
		}
		return resp.Int(0)
	}
	l, _ := tx.MakeList(o.destination) // there is nothing now
	for _, v := range found {
		l.PushBack(v.Str)
	}
	core.Notify(tx, core.ListEvents, "sortstore", o.destination)
	return resp.Int(int64(len(found)))
}
