// Package notifications judges what subscribers saw of keyspace events. It does
// no I/O.
//
// Writers send writes that are numbered; each, if it takes effect, has a
// sequence of events, the first of which tells its number, and leaves its
// number in a journal in the order of effect. Then all that one connection saw
// must be a piece of the journal's events. That is what etcd's validators ask
// of a watch, as far as it has a meaning for messages that nobody keeps:
//
//   - ordered: everybody sees the events of the same writes in the same order,
//     and it is the order of the writes;
//   - unique: no event comes twice;
//   - atomic: the events of a transaction come together, and whole;
//   - reliable: while a connection stays up, nothing is left out, from the first
//     write that was sent after the subscription was confirmed;
//   - nothing is invented, and nothing comes that is older than the subscription.
package notifications

import (
	"fmt"
	"slices"
	"strings"
	"time"
)

// A Write is something that was sent once.
type Write struct {
	Call   int64 // when it was sent, in ns of a clock that all share
	Return int64 // when it was acknowledged; 0 when it was not, or not yet
	Events []string
}

// A Judge follows a journal and the connections that saw its events. It is not
// safe for concurrent use.
type Judge struct {
	// Number tells the number of the write whose first event this is; 0 for
	// every other event.
	number  func(event string) int
	writes  map[int]*Write // those that are in the journal's kept part, or not yet in it
	sent    int            // the largest number so far
	entered numbers        // those that are or were in the journal
	journal []int
	dropped int // entries of the journal that everybody is past
	open    []*Connection
	wrong   []*Connection // those that saw something wrong
	events  int
	faults  []string
}

// New makes a judge. number tells of an event which write it is the first event
// of; 0 for every other event.
func New(number func(event string) int) *Judge {
	return &Judge{number: number, writes: map[int]*Write{}}
}

// Sent enters a write before it is sent. Numbers are used once and larger than 0.
func (j *Judge) Sent(number int, w *Write) {
	j.writes[number] = w
	j.sent = max(j.sent, number)
}

// Withdrawn takes out a write that surely did not take effect.
func (j *Judge) Withdrawn(number int) { delete(j.writes, number) }

// Journal extends the journal with what stands in it behind what is known.
func (j *Judge) Journal(written ...int) {
	for _, number := range written {
		switch _, sent := j.writes[number]; {
		case j.entered.has(number):
			j.fault("write %d took effect twice", number)
		case !sent:
			j.fault("write %d is in the journal, and never was sent, or was refused", number)
		default:
			j.entered.add(number)
			j.journal = append(j.journal, number)
		}
	}
}

func (j *Judge) fault(format string, args ...any) {
	j.faults = append(j.faults, fmt.Sprintf(format, args...))
}

// Events counts those that were found right so far.
func (j *Judge) Events() int { return j.events }

// Faults are all that was found so far.
func (j *Judge) Faults() []string { return j.faults }

// Settle judges what was seen as far as the journal is known, and forgets what
// nobody needs any more.
func (j *Judge) Settle() {
	kept := j.open[:0]
	least := j.dropped + len(j.journal)
	for _, c := range j.open {
		c.advance()
		if c.wrong || c.closed && len(c.seen) == 0 {
			continue
		}
		kept = append(kept, c)
		if c.begun {
			least = min(least, c.at)
		} else {
			least = j.dropped
		}
	}
	clear(j.open[len(kept):])
	j.open = kept
	for _, c := range j.wrong { // History tells of it
		least = min(least, max(c.at, j.dropped))
	}
	for _, number := range j.journal[:least-j.dropped] {
		delete(j.writes, number)
	}
	j.journal = j.journal[least-j.dropped:]
	j.dropped = least
}

// Settled tells whether every connection that is up has seen all of the
// journal, and nobody more than that.
func (j *Judge) Settled() bool {
	return !slices.ContainsFunc(j.open, func(c *Connection) bool { return len(c.seen) > 0 || !c.closed && c.missing() })
}

// Finish judges the rest. The journal must be whole, all writes over, and those
// connections that are still up must have been given the time to see all of it.
func (j *Judge) Finish() {
	for number, w := range j.writes {
		if w.Return != 0 && !j.entered.has(number) {
			j.fault("write %d was acknowledged, and is not in the journal", number)
		}
	}
	j.Settle()
	for _, c := range j.open {
		switch {
		case len(c.seen) > 0:
			c.fault("saw %q behind the end of the journal: %s", c.seen[0], c.explain(c.seen[0]))
		case !c.closed && c.missing():
			c.fault("is up, and did not see the last of the journal: it is at %d of %d", c.at, j.dropped+len(j.journal))
		}
	}
	j.open = nil
}

// History tells what is still known, for who looks into a fault: the journal, and what
// each connection saw from where it was wrong.
func (j *Judge) History() string {
	var b strings.Builder
	for i, number := range j.journal {
		w := j.writes[number]
		fmt.Fprintf(&b, "entry %d: write %d, %v to %v: %s\n", j.dropped+i, number, time.Duration(w.Call), time.Duration(w.Return), strings.Join(w.Events, "; "))
	}
	for _, c := range j.wrong {
		fmt.Fprintf(&b, "\n%s, at event %d of entry %d, saw: %s\n", c.name, c.next+1, c.at, strings.Join(c.seen, "; "))
	}
	return b.String()
}

// numbers is a set of numbers that are dense.
type numbers []uint64

func (n *numbers) add(i int) {
	for len(*n) <= i/64 {
		*n = append(*n, 0)
	}
	(*n)[i/64] |= 1 << (i % 64)
}

func (n numbers) has(i int) bool { return i/64 < len(n) && n[i/64]>>(i%64)&1 == 1 }
