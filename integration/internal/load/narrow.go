package load

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/anishathalye/porcupine"
)

// Porcupine tries operations in the order in which they were sent, so those of unknown
// outcome first, again and again: with eight of them it may see each of their 100,000
// orders at each place of the history, though none took effect. So a way through is
// looked for before, on which these take effect only where nothing else goes on.
// Porcupine then judges the history with each operation at its place on that way. If it
// is linearizable so is the whole: it only was told more of their order.

// narrowSteps bounds each of a few searches for a way. Nearly all need one or two for an
// operation.
const narrowSteps = 1_000_000

// narrowWithin bounds all searches for one history, since a step of some models is slow.
const narrowWithin = 20 * time.Second

// narrow has operations follow one another, in an order that the model agrees with and in
// which none comes before another that had its answer when it was sent. ok is false when no
// such order was found in time, which does not mean that there is none.
func narrow(model porcupine.Model, ops []porcupine.Operation) (narrowed []porcupine.Operation, ok bool) {
	w := newWay(model, ops)
	w.deadline = time.Now().Add(narrowWithin)
	for !w.on(place{state: model.Init()}, 0, 0, 0) {
		if w.most >= len(w.open) || len(w.open) > 64 {
			return nil, false
		}
		w.most, w.steps = 2*w.most+1, 0
		clear(w.seen)
	}
	// Operations with an unknown outcome that took no effect are left out: each would multiply
	// the states of a nondeterministic model.
	for at, i := range w.order {
		op := w.ops[i]
		op.Call, op.Return = int64(2*at), int64(2*at+1)
		narrowed = append(narrowed, op)
	}
	return narrowed, true
}

// isOpen tells whether an operation may take effect at any later time, or never.
func isOpen(op porcupine.Operation) bool { return op.Return == math.MaxInt64 }

// way is the search.
type way struct {
	model  porcupine.Model
	ops    []porcupine.Operation // by when they were sent
	marks  []uint64              // a random number for each; for those that are open, a bit
	open   []int                 // those of unknown outcome
	twins  []int                 // for each of these the last before it that asked for the same, or -1
	passed []bool
	order  []int              // those that were passed
	left   int                // to be passed, beside those that are open
	most   int                // open ones that may take effect in a row
	seen   map[place][]uint64 // with which open ones behind it
	steps  int

	deadline time.Time
}

func newWay(model porcupine.Model, ops []porcupine.Operation) *way {
	w := &way{model: model, ops: slices.Clone(ops), passed: make([]bool, len(ops)), most: 1, seen: map[place][]uint64{}}
	slices.SortStableFunc(w.ops, func(a, b porcupine.Operation) int { return cmp.Compare(a.Call, b.Call) })
	r := rand.New(rand.NewPCG(uint64(len(ops)), 0))
	for i, op := range w.ops {
		w.marks = append(w.marks, r.Uint64())
		if !isOpen(op) {
			continue
		}
		w.marks[i] = 1 << len(w.open)
		twin := -1
		for _, before := range w.open {
			if slices.Equal(w.ops[before].Input.([]string), op.Input.([]string)) {
				twin = before
			}
		}
		w.open, w.twins = append(w.open, i), append(w.twins, twin)
	}
	w.left = len(ops) - len(w.open)
	return w
}

// place is where a way may come by, beside the open operations that are behind it.
type place struct {
	passed uint64 // the marks of the others that are behind it, together
	state  any
}

// isNew tells whether nobody has come by with the same open operations behind him, or
// with fewer: he had more of them before him, and it was no use.
func (w *way) isNew(p place, opened uint64) bool {
	for _, before := range w.seen[p] {
		if before&^opened == 0 {
			return false
		}
	}
	w.seen[p] = append(w.seen[p], opened)
	return true
}

// on goes on from a place. Before first all is passed that must be, and the last row
// of those that were passed are open.
func (w *way) on(at place, opened uint64, first, row int) bool {
	if w.left == 0 {
		return true
	}
	for w.passed[first] || isOpen(w.ops[first]) {
		first++
	}
	for _, i := range w.next(first) {
		then, openedThen, rowThen := at, opened, 0
		if isOpen(w.ops[i]) {
			openedThen, rowThen = opened|w.marks[i], row+1
		} else {
			then.passed ^= w.marks[i]
		}
		if w.steps++; w.steps > narrowSteps || rowThen > w.most || time.Now().After(w.deadline) {
			return false
		}
		var good bool
		good, then.state = w.model.Step(at.state, w.ops[i].Input, w.ops[i].Output)
		if !good || !w.isNew(then, openedThen) {
			continue
		}
		w.pass(i, true)
		if w.on(then, openedThen, first, rowThen) {
			return true
		}
		w.pass(i, false)
	}
	return false
}

// pass enters an operation, or takes back the last.
func (w *way) pass(i int, enter bool) {
	w.passed[i] = enter
	by := 1
	if enter {
		w.order = append(w.order, i)
		by = -1
	} else {
		w.order = w.order[:len(w.order)-1]
	}
	if !isOpen(w.ops[i]) {
		w.left += by
	}
}

// next are the operations that may take effect now: those that were sent before any
// other had its answer, the one that was answered first before the others, and open ones
// last. Of those that asked for the same, one is as good as the other.
func (w *way) next(first int) []int {
	var next []int
	end := int64(math.MaxInt64)
	for i := first; i < len(w.ops) && w.ops[i].Call <= end; i++ {
		if !w.passed[i] && !isOpen(w.ops[i]) {
			next = append(next, i)
			end = min(end, w.ops[i].Return)
		}
	}
	slices.SortStableFunc(next, func(a, b int) int { return cmp.Compare(w.ops[a].Return, w.ops[b].Return) })
	for n, i := range w.open {
		if twin := w.twins[n]; !w.passed[i] && (twin < 0 || w.passed[twin]) {
			next = append(next, i)
		}
	}
	return slices.DeleteFunc(next, func(i int) bool { return w.ops[i].Call > end })
}
