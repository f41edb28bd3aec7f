package listappend

import (
	"fmt"
	"strings"
)

// The names of what is seen without a cycle. Cycles are G0, G1c, G-single and
// G2, each also with -realtime.
const (
	AbortedRead       = "G1a"                // a value of a transaction that failed was read
	IntermediateRead  = "G1b"                // a list was read between two appends of one transaction
	Internal          = "internal"           // a transaction did not read what it had itself read and appended before
	DuplicateElements = "duplicate-elements" // one append is in a list twice
	Unwritten         = "unwritten"          // a value was read that nobody appends
	IncompatibleOrder = "incompatible-order" // two reads, or a read and a length, do not tell one order
	LostUpdate        = "lost-update"        // two transactions read one version and both appended to it
	Torn              = "torn"               // of one transaction's appends some took effect and others did not
	UnusableHistory   = "unusable-history"   // two appends of one value: a fault of who made the history
)

// perName is how many anomalies of one name are reported: a broken database
// shows thousands.
const perName = 8

// An Anomaly is something that no strictly serializable database shows.
type Anomaly struct {
	Name         string
	Transactions []int  // positions in the history of those that took part
	Text         string // some lines that tell what happened
}

// String is the name and the text.
func (a Anomaly) String() string { return a.Name + ": " + a.Text }

// Check finds the anomalies of a history, at most a handful of each name. No
// anomaly means that the history is strictly serializable, as far as it shows;
// one of a name that is not UnusableHistory means that it is not. It takes
// time in proportion to what was read and to the transactions times the
// clients: some seconds for 100,000 of them.
func Check(history []Transaction) []Anomaly {
	c := &checker{history: history, keys: map[string]*list{}, counts: map[string]int{}}
	if !c.index() {
		return c.found
	}
	c.internal()
	for _, l := range c.lists {
		c.inferOrder(l)
		c.place(l)
	}
	c.findUnplaced()
	c.abortedReads()
	c.intermediateReads()
	c.lostUpdates()
	c.torn()
	c.cycles()
	return c.found
}

// A checker is the work on one history.
type checker struct {
	history  []Transaction
	keys     map[string]*list
	lists    []*list // in the order in which the keys came
	observed []bool  // per transaction: an append of it was read
	found    []Anomaly
	counts   map[string]int // per name
}

// report notes an anomaly between some transactions.
func (c *checker) report(name string, txns []int, format string, args ...any) {
	if c.counts[name]++; c.counts[name] > perName {
		return
	}
	var text strings.Builder
	fmt.Fprintf(&text, format, args...)
	shown := map[int]bool{}
	for _, t := range txns {
		if !shown[t] {
			fmt.Fprintf(&text, "\n  T%d: %v", t, c.history[t])
		}
		shown[t] = true
	}
	c.found = append(c.found, Anomaly{Name: name, Transactions: txns, Text: text.String()})
}

// committed tells whether a transaction surely took effect.
func (c *checker) committed(t int) bool { return c.history[t].Outcome == OK || c.observed[t] }
