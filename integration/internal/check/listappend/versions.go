package listappend

import (
	"cmp"
	"slices"
)

// none stands in for a transaction where there is none.
const none = -1

// A list is what is known of one key.
type list struct {
	key     string
	writers map[int]write // by value
	reads   []read
	order   []int // the values by position; 0 where it is not known
	seen    int   // how much of order was read; what lies behind is known by lengths
	reader  int   // the transaction that read all that was seen
	// unplaced are the committed transactions with an append whose position is
	// not known. All of them come behind what was seen.
	unplaced []int
}

// A write is an append: who did it, and whether it was the last on its key
// in the transaction.
type write struct {
	txn, length int
	final       bool
}

// A read is what a transaction saw of a key.
type read struct {
	txn    int
	values []int
	base   int  // how many of the values were there before the transaction
	grows  bool // the transaction appends to the key, too
	bad    bool // it fits no order, so it tells nothing
}

// index sorts the operations by key. It tells whether the history is of use.
func (c *checker) index() bool {
	for t, txn := range c.history {
		for i, op := range txn.Ops {
			l := c.list(op.Key)
			if op.isRead() {
				if txn.Outcome == OK {
					l.reads = append(l.reads, readOf(txn.Ops, t, i))
				}
				continue
			}
			if w, taken := l.writers[op.Append]; taken {
				c.report(UnusableHistory, []int{w.txn, t}, "%d is appended to %s twice", op.Append, op.Key)
				return false
			}
			w := write{txn: t, final: true}
			if txn.Outcome == OK {
				w.length = op.Length
			}
			for _, later := range txn.Ops[i+1:] {
				w.final = w.final && (later.isRead() || later.Key != op.Key)
			}
			l.writers[op.Append] = w
		}
	}
	c.observed = make([]bool, len(c.history))
	return true
}

func (c *checker) list(key string) *list {
	l := c.keys[key]
	if l == nil {
		l = &list{key: key, writers: map[int]write{}, reader: none}
		c.keys[key], c.lists = l, append(c.lists, l)
	}
	return l
}

// readOf is the i-th operation of transaction t.
func readOf(ops []Op, t, i int) read {
	r := read{txn: t, values: ops[i].Values, base: len(ops[i].Values)}
	for j, op := range ops {
		if op.isRead() || op.Key != ops[i].Key {
			continue
		}
		if r.grows = true; j < i {
			r.base--
		}
	}
	r.base = max(r.base, 0)
	return r
}

// inferOrder takes the longest read of a key as its order. All others must
// show a beginning of it.
func (c *checker) inferOrder(l *list) {
	byLength := make([]*read, len(l.reads))
	for i := range l.reads {
		byLength[i] = &l.reads[i]
	}
	slices.SortStableFunc(byLength, func(a, b *read) int { return cmp.Compare(len(b.values), len(a.values)) })
	for _, r := range byLength {
		switch {
		case r.bad:
		case l.reader != none && slices.Equal(r.values, l.order[:len(r.values)]):
		case !c.plausible(l, r):
			r.bad = true
		case l.reader == none:
			l.order, l.reader = slices.Clone(r.values), r.txn
		default:
			r.bad = true
			at := 0
			for r.values[at] == l.order[at] {
				at++
			}
			c.report(IncompatibleOrder, []int{l.reader, r.txn}, "of %s, place %d is %d for one and %d for the other",
				l.key, at+1, l.order[at], r.values[at])
		}
	}
	l.seen = len(l.order)
	for _, value := range l.order {
		c.observed[l.writers[value].txn] = true
	}
}

// plausible tells whether a read holds only what was appended, and that once.
func (c *checker) plausible(l *list, r *read) bool {
	there := make(map[int]bool, len(r.values))
	for _, value := range r.values {
		w, written := l.writers[value]
		switch {
		case !written:
			c.report(Unwritten, []int{r.txn}, "nobody appends %d to %s", value, l.key)
			return false
		case there[value]:
			c.report(DuplicateElements, []int{w.txn, r.txn}, "%d is in %s twice", value, l.key)
			return false
		}
		there[value] = true
	}
	return true
}

// place puts into the order what appends said of the length that they made.
func (c *checker) place(l *list) {
	at := make(map[int]int, len(l.order))
	for i, value := range l.order {
		at[value] = i
	}
	said := make([]int, 0, len(l.writers))
	for value, w := range l.writers {
		if w.length > 0 {
			said = append(said, value)
		}
	}
	slices.SortFunc(said, func(a, b int) int {
		return cmp.Or(cmp.Compare(l.writers[a].length, l.writers[b].length), cmp.Compare(a, b))
	})
	for _, value := range said {
		w := l.writers[value]
		i := w.length - 1
		switch was, seen := at[value]; {
		case seen && was == i:
		case seen:
			c.report(IncompatibleOrder, []int{w.txn, l.reader}, "%d is the %d. of %s for who appended it, and the %d. for who read it",
				value, w.length, l.key, was+1)
		case i < len(l.order) && l.order[i] != 0:
			other := l.writers[l.order[i]].txn
			c.report(IncompatibleOrder, []int{w.txn, other}, "%d is the %d. of %s for who appended it, but that is %d",
				value, w.length, l.key, l.order[i])
		case i < len(l.writers):
			l.order = append(l.order, make([]int, max(0, i+1-len(l.order)))...)
			l.order[i] = value
		default:
			c.report(IncompatibleOrder, []int{w.txn}, "%s cannot be of length %d, since only %d values were ever appended",
				l.key, w.length, len(l.writers))
		}
	}
}

// findUnplaced finds the appends that surely took effect, but nobody knows where.
func (c *checker) findUnplaced() {
	for _, l := range c.lists {
		placed := make(map[int]bool, len(l.order))
		for _, value := range l.order {
			placed[value] = true
		}
		for value, w := range l.writers {
			if !placed[value] && c.committed(w.txn) && c.history[w.txn].Outcome != Failed {
				l.unplaced = append(l.unplaced, w.txn)
			}
		}
		slices.Sort(l.unplaced)
	}
}

// owner is the transaction that appended what is at a place of the order, or
// none where that is not known or has failed.
func (c *checker) owner(l *list, at int) int {
	if l.order[at] == 0 {
		return none
	}
	t := l.writers[l.order[at]].txn
	if c.history[t].Outcome == Failed {
		return none
	}
	return t
}

// readsByLength are the reads that count, those that saw most first.
func (l *list) readsByLength() []read {
	reads := slices.DeleteFunc(slices.Clone(l.reads), func(r read) bool { return r.bad })
	slices.SortStableFunc(reads, func(a, b read) int { return cmp.Compare(b.base, a.base) })
	return reads
}
