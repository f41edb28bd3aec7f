package listappend

import (
	"math"
	"slices"
)

// internal checks that transactions see what they did themselves.
func (c *checker) internal() {
	for t, txn := range c.history {
		if txn.Outcome != OK {
			continue
		}
		for i, op := range txn.Ops {
			if op.isRead() && !seesItself(txn.Ops[:i], op) {
				c.report(Internal, []int{t}, "the transaction does not see in %s what it did before", op.Key)
				c.spoil(op.Key, t)
				break
			}
		}
	}
}

// seesItself tells whether a read fits what the same transaction did before:
// it ends with the appends since the read before it, and begins with that.
func seesItself(before []Op, op Op) bool {
	rest := op.Values
	for _, b := range slices.Backward(before) {
		switch {
		case b.Key != op.Key:
		case b.isRead():
			return slices.Equal(rest, b.Values)
		case len(rest) == 0 || rest[len(rest)-1] != b.Append:
			return false
		default:
			rest = rest[:len(rest)-1]
		}
	}
	return true
}

// spoil has a transaction's read of a key tell nothing more.
func (c *checker) spoil(key string, t int) {
	reads := c.keys[key].reads
	for i := range reads {
		if reads[i].txn == t {
			reads[i].bad = true
		}
	}
}

func (c *checker) abortedReads() {
	for _, l := range c.lists {
		for _, value := range l.order[:l.seen] {
			if w := l.writers[value]; c.history[w.txn].Outcome == Failed {
				c.report(AbortedRead, []int{w.txn, l.reader}, "%d was read in %s, and the transaction that was to append it had failed", value, l.key)
			}
		}
	}
}

func (c *checker) intermediateReads() {
	for _, l := range c.lists {
		for i, r := range l.reads {
			if r.bad || r.base == 0 || i > 0 && l.reads[i-1].txn == r.txn {
				continue
			}
			last := r.values[r.base-1]
			if w := l.writers[last]; !w.final && w.txn != r.txn {
				c.report(IntermediateRead, []int{w.txn, r.txn}, "%s was read up to %d, in the middle of the transaction that appended it", l.key, last)
			}
		}
	}
}

func (c *checker) lostUpdates() {
	for _, l := range c.lists {
		first := map[int]int{} // by version, the transaction that read it and went on from it
		for _, r := range l.reads {
			if r.bad || !r.grows {
				continue
			}
			if other, taken := first[r.base]; taken && other == r.txn {
				continue
			} else if taken {
				c.report(LostUpdate, []int{other, r.txn}, "both found %d values in %s and appended to them", r.base, l.key)
			} else {
				first[r.base] = r.txn
			}
		}
	}
}

// A sighting is the first sign that a transaction took effect.
type sighting struct {
	at    int64 // when the read that showed it was over
	by    int   // the transaction that read
	value int
}

// torn finds transactions of which an append was read, and later another
// append was not there.
func (c *checker) torn() {
	first := c.sightings()
	for _, l := range c.lists {
		last := none // the read that was asked for last
		for _, r := range l.reads {
			if !r.bad && (last == none || c.history[r.txn].Call > c.history[last].Call) {
				last = r.txn
			}
		}
		unseen := slices.Clone(l.unplaced)
		for i := l.seen; i < len(l.order); i++ {
			unseen = append(unseen, c.owner(l, i))
		}
		slices.Sort(unseen)
		for _, t := range slices.Compact(unseen) {
			if t != none && last != none && c.history[last].Call > first[t].at {
				c.report(Torn, []int{t, first[t].by, last}, "T%d took effect in part: T%d had seen its %d before T%d did not find its append to %s",
					t, first[t].by, first[t].value, last, l.key)
			}
		}
	}
}

// sightings has the first sighting of each transaction; of those that were
// never seen it is at the end of time.
func (c *checker) sightings() []sighting {
	first := make([]sighting, len(c.history))
	for t := range first {
		first[t].at = math.MaxInt64
	}
	for _, l := range c.lists {
		early := sighting{at: math.MaxInt64} // of all reads that show a place
		reads := l.readsByLength()
		for i, value := range slices.Backward(l.order[:l.seen]) {
			for ; len(reads) > 0 && reads[0].base > i; reads = reads[1:] {
				if back := c.history[reads[0].txn].Return; back < early.at {
					early = sighting{at: back, by: reads[0].txn}
				}
			}
			if w := l.writers[value]; early.at < first[w.txn].at {
				first[w.txn] = sighting{at: early.at, by: early.by, value: value}
			}
		}
	}
	return first
}
