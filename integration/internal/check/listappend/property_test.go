package listappend

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// A world is a database that runs transactions one at a time, of clients that
// wait for its replies for a while: the history is strictly serializable.
type world struct {
	r       *rand.Rand
	data    map[string][]int
	next    int // value
	lengths bool
	keys    int
	history []Transaction
}

func newWorld(seed uint64) *world {
	r := rand.New(rand.NewPCG(seed, 0))
	return &world{r: r, data: map[string][]int{}, next: 1, lengths: r.IntN(2) == 0, keys: 1 + r.IntN(4)}
}

func (w *world) key() string { return fmt.Sprintf("k%d", w.r.IntN(w.keys)) }

// draw makes the operations of a transaction.
func (w *world) draw() []Op {
	ops := make([]Op, 1+w.r.IntN(4))
	for i := range ops {
		if ops[i] = Read(w.key()); w.r.IntN(2) == 0 {
			ops[i] = Append(w.key(), w.next, 0)
			w.next++
		}
	}
	return ops
}

// apply carries operations out.
func (w *world) apply(ops []Op) {
	for i := range ops {
		op := &ops[i]
		if op.isRead() {
			op.Values = slices.Clone(w.data[op.Key])
			continue
		}
		w.data[op.Key] = append(w.data[op.Key], op.Append)
		if w.lengths {
			op.Length = len(w.data[op.Key])
		}
	}
}

// run has n transactions take effect one after the other, 10 ns apart, each
// somewhere between its call and its return; one in 16 fails, and of one in 16
// nobody learns whether it took effect. At the end all keys are read.
func (w *world) run(n, clients int) []Transaction {
	free := make([]int64, clients) // when each client may call again
	for i := range n {
		effect := int64(10 * (i + 1))
		client := w.r.IntN(clients)
		if free[client] >= effect {
			continue
		}
		t := Transaction{Client: client, Ops: w.draw()}
		t.Call = max(free[client], effect-w.r.Int64N(100))
		t.Return = effect + w.r.Int64N(100)
		free[client] = t.Return + 1
		switch w.r.IntN(16) {
		case 0:
			t.Outcome = Failed
		case 1:
			if t.Outcome = Unknown; w.r.IntN(2) == 0 {
				w.apply(t.Ops)
			}
		default:
			w.apply(t.Ops)
		}
		w.history = append(w.history, t)
	}
	var all []Op
	for k := range w.keys {
		all = append(all, Read(fmt.Sprintf("k%d", k)))
	}
	w.apply(all)
	end := int64(10*n + 1000)
	w.history = append(w.history, Transaction{Client: clients, Call: end, Return: end + 1, Ops: all})
	return w.history
}

// A strictly serializable history is accepted, whatever overlaps.
func TestAccepts(t *testing.T) {
	for seed := range uint64(500) {
		if found := Check(newWorld(seed).run(300, 12)); len(found) > 0 {
			t.Fatalf("seed %d: %v", seed, found)
		}
	}
}

// mutations make a history impossible. They tell whether they found a place to do so.
var mutations = []struct {
	what   string
	mutate func(*rand.Rand, []Transaction) bool
}{
	{"two values of a read change places", func(r *rand.Rand, h []Transaction) bool {
		op := anyRead(r, h, 2)
		if op == nil {
			return false
		}
		i := r.IntN(len(op.Values) - 1)
		op.Values[i], op.Values[i+1] = op.Values[i+1], op.Values[i]
		return true
	}},
	{"a value of a read is missing", func(r *rand.Rand, h []Transaction) bool {
		op := anyRead(r, h, 2)
		if op == nil {
			return false
		}
		i := r.IntN(len(op.Values) - 1)
		op.Values = slices.Delete(op.Values, i, i+1)
		return true
	}},
	{"a read comes from before an append that had ended", func(r *rand.Rand, h []Transaction) bool {
		for range 100 {
			reader := r.IntN(len(h))
			op := h[reader].anyOp(r, true)
			if op == nil || h[reader].Outcome != OK || len(op.Values) == 0 {
				continue
			}
			last := op.Values[len(op.Values)-1]
			for _, w := range h {
				if w.Outcome == OK && w.Return < h[reader].Call && slices.ContainsFunc(w.Ops, func(o Op) bool { return o.Append == last }) {
					op.Values = op.Values[:len(op.Values)-1]
					return true
				}
			}
		}
		return false
	}},
	{"an append is nowhere", func(r *rand.Rand, h []Transaction) bool {
		for range 100 {
			w := &h[r.IntN(len(h))]
			if op := w.anyOp(r, false); op != nil && w.Outcome == OK {
				eraseFrom(h, op.Append)
				op.Length = 0
				return true
			}
		}
		return false
	}},
	{"an unknown transaction is applied in part", func(r *rand.Rand, h []Transaction) bool {
		for range 100 {
			w := &h[r.IntN(len(h))]
			op := w.anyOp(r, false)
			if op == nil || w.Outcome != Unknown || !slices.Contains(endOf(h, op.Key), op.Append) {
				continue
			}
			for _, other := range w.Ops {
				if !other.isRead() && other.Key != op.Key {
					eraseFrom(h, op.Append)
					return true
				}
			}
		}
		return false
	}},
	{"a read ended before the append began", func(r *rand.Rand, h []Transaction) bool {
		for range 100 {
			reader := &h[r.IntN(len(h))]
			op := reader.anyOp(r, true)
			if op == nil || reader.Outcome != OK || len(op.Values) == 0 {
				continue
			}
			first := op.Values[0]
			for i := range h {
				if &h[i] != reader && slices.ContainsFunc(h[i].Ops, func(o Op) bool { return o.Append == first }) {
					h[i].Call = reader.Return + 1
					h[i].Return = max(h[i].Return, h[i].Call+1)
					return true
				}
			}
		}
		return false
	}},
	{"a transaction that took effect is said to have failed", func(r *rand.Rand, h []Transaction) bool {
		for range 100 {
			w := &h[r.IntN(len(h))]
			if op := w.anyOp(r, false); op != nil && w.Outcome == OK {
				w.Outcome = Failed
				return true
			}
		}
		return false
	}},
}

// anyOp is some read, or append, of a transaction; nil when it has none.
func (t *Transaction) anyOp(r *rand.Rand, read bool) *Op {
	for _, i := range r.Perm(len(t.Ops)) {
		if t.Ops[i].isRead() == read {
			return &t.Ops[i]
		}
	}
	return nil
}

// anyRead is some read of an acknowledged transaction that saw so many values.
func anyRead(r *rand.Rand, h []Transaction, atLeast int) *Op {
	for range 100 {
		t := &h[r.IntN(len(h))]
		if op := t.anyOp(r, true); op != nil && t.Outcome == OK && len(op.Values) >= atLeast {
			return op
		}
	}
	return nil
}

// endOf is the last read of a key.
func endOf(h []Transaction, key string) []int {
	for _, op := range h[len(h)-1].Ops {
		if op.Key == key {
			return op.Values
		}
	}
	return nil
}

// eraseFrom takes a value out of every read, and what was said of lengths with it.
func eraseFrom(h []Transaction, value int) {
	for t := range h {
		for i := range h[t].Ops {
			op := &h[t].Ops[i]
			op.Length = 0
			op.Values = slices.DeleteFunc(op.Values, func(v int) bool { return v == value })
		}
	}
}

// What was possible is refused after one change that makes it impossible.
func TestRefusesMutants(t *testing.T) {
	for _, m := range mutations {
		made := 0
		for seed := range uint64(200) {
			w := newWorld(seed)
			h := w.run(150, 8)
			if !m.mutate(w.r, h) {
				continue
			}
			if made++; len(Check(h)) == 0 {
				t.Errorf("%s: seed %d is accepted", m.what, seed)
			}
		}
		if made < 50 {
			t.Errorf("%s: only %d histories could be changed", m.what, made)
		}
	}
}

// loose runs few transactions, whose reads are each of some state of the past.
// Some histories that come of it are strictly serializable, others not.
func (w *world) loose(n int) []Transaction {
	states := []map[string][]int{{}}
	for i := range n {
		t := Transaction{Client: i, Call: w.r.Int64N(10), Ops: w.draw()}
		t.Return = t.Call + w.r.Int64N(10)
		w.data = states[len(states)-1-w.r.IntN(min(2, len(states)))]
		base := map[string][]int{}
		for k, v := range w.data {
			base[k] = slices.Clone(v)
		}
		w.data = base
		w.apply(t.Ops)
		merged := map[string][]int{}
		for k, v := range states[len(states)-1] {
			merged[k] = slices.Clone(v)
		}
		if t.Outcome = []Outcome{OK, OK, OK, OK, Unknown, Failed}[w.r.IntN(6)]; t.Outcome == OK || t.Outcome == Unknown && w.r.IntN(2) == 0 {
			for _, op := range t.Ops {
				if !op.isRead() {
					merged[op.Key] = append(merged[op.Key], op.Append)
				}
			}
		}
		states = append(states, merged)
		w.history = append(w.history, t)
	}
	return w.history
}

// possible tries every order of the transactions, with and without those of
// unknown outcome.
func possible(h []Transaction, done []bool, data map[string][]int) bool {
	left := false
	for t := range h {
		if done[t] || h[t].Outcome == Failed {
			continue
		}
		left = left || h[t].Outcome == OK
		if slices.ContainsFunc(h, func(o Transaction) bool { return o.Outcome == OK && o.Return < h[t].Call && !done[indexOf(h, o)] }) {
			continue
		}
		if after, fits := step(h[t], data); fits {
			done[t] = true
			if possible(h, done, after) {
				return true
			}
			done[t] = false
		}
	}
	return !left
}

func indexOf(h []Transaction, t Transaction) int {
	return slices.IndexFunc(h, func(o Transaction) bool { return o.Client == t.Client })
}

// step carries a transaction out and tells whether it saw what it says.
func step(t Transaction, data map[string][]int) (map[string][]int, bool) {
	after := map[string][]int{}
	for k, v := range data {
		after[k] = v
	}
	for _, op := range t.Ops {
		if op.isRead() {
			if t.Outcome == OK && !slices.Equal(op.Values, after[op.Key]) {
				return nil, false
			}
			continue
		}
		after[op.Key] = append(slices.Clone(after[op.Key]), op.Append)
		if t.Outcome == OK && op.Length != 0 && op.Length != len(after[op.Key]) {
			return nil, false
		}
	}
	return after, true
}

// The verdict over small histories is that of a search of all orders. With
// lengths the checker may miss what only counting shows, but refuses nothing
// that is possible.
func TestAgreesWithSearch(t *testing.T) {
	var accepted, refused int
	for seed := range uint64(30000) {
		w := newWorld(seed)
		w.keys = min(w.keys, 2)
		h := w.loose(2 + w.r.IntN(5))
		want, got := possible(h, make([]bool, len(h)), nil), Check(h)
		switch {
		case want && len(got) > 0:
			t.Fatalf("seed %d is possible, but: %v", seed, got)
		case !want && len(got) == 0 && !w.lengths:
			t.Fatalf("seed %d is not possible, and accepted: %v", seed, h)
		case want:
			accepted++
		default:
			refused++
		}
	}
	if accepted < 1000 || refused < 1000 {
		t.Errorf("%d histories were possible and %d were not: too few of one kind", accepted, refused)
	}
}

// 100,000 transactions are a matter of seconds.
func TestLong(t *testing.T) {
	w := newWorld(1)
	w.keys = 4
	var h []Transaction
	for len(h) < 100_000 {
		h = w.renewed(h)
	}
	if found := Check(h); len(found) > 0 {
		t.Fatal(found)
	}
	op := anyRead(w.r, h, 20)
	op.Values = op.Values[:10]
	if len(Check(h)) == 0 {
		t.Error("one stale read among them is not found")
	}
}

// A thoroughly broken history is refused in seconds, too: every
// second transaction reads what is old.
func TestLongAndBroken(t *testing.T) {
	w := newWorld(2)
	w.keys = 200
	h := w.run(50_000, 24)
	for i := range h[:len(h)-1] {
		for j := range h[i].Ops {
			if op := &h[i].Ops[j]; op.isRead() && len(op.Values) > 1 && i%2 == 0 {
				op.Values = op.Values[:len(op.Values)-1]
			}
		}
	}
	if len(Check(h)) == 0 {
		t.Error("it is accepted")
	}
}

func BenchmarkCheck(b *testing.B) {
	w := newWorld(1)
	w.keys = 4
	var h []Transaction
	for len(h) < 100_000 {
		h = w.renewed(h)
	}
	for b.Loop() {
		Check(h)
	}
}

// renewed adds some hundreds of transactions over new keys to a history.
func (w *world) renewed(h []Transaction) []Transaction {
	var start int64
	if len(h) > 0 {
		start = h[len(h)-1].Return + 1
	}
	w.history, w.data = nil, map[string][]int{}
	generation := w.run(1000, 24)
	for t := range generation {
		generation[t].Call += start + 1000
		generation[t].Return += start + 1000
		for i := range generation[t].Ops {
			generation[t].Ops[i].Key += fmt.Sprint(".", len(h))
		}
	}
	return append(h, generation...)
}
