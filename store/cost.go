package store

import (
	"coordd/internal/budget"
	"coordd/internal/features"
	"coordd/store/internal/dict"
	"coordd/store/stream"
)

// Cost counts what a request has consumed, for the limits of package commands. It starts at zero with
// each entry and view.
type Cost struct {
	Budget  int // bytes that the request may use; 0: the fixed limits of an entry apply
	Replies int // bytes; see Answered
	Grown   int // bytes; see Tx.Grown
	Work    int // estimated steps of about 2 ns, beyond what the size of the request shows
	Toil    Toil

	// Account is charged for every element that is read or written while it is open.
	Account budget.Account
	// PerCommand makes a transaction refuse single commands at a limit, instead of being undone.
	PerCommand bool
	// Brief gives a single read much lower limits, because others wait for it. Its sender repeats it elsewhere.
	Brief bool
	// Direct means that the reply goes to the client unread, in the resp.Proto that Proto holds.
	Direct bool
	Proto  int8
	// ReplyCopies is how often the text of a reply counts as memory.
	ReplyCopies int8
}

// Cost returns the counters of the running request. The caller may change them.
func (tx *Tx) Cost() *Cost { return &tx.turn.cost }

// Account returns Cost().Account.
func (tx *Tx) Account() *budget.Account { return &tx.turn.cost.Account }

// account returns the Account that pays for this database. Reads of System and Feeds depend on
// node-local caches, so they are free.
func (tx *Tx) account() *budget.Account {
	if tx.db.number == System || tx.db.number == Feeds {
		return nil
	}
	return tx.Account()
}

// UsingDerived calls f, which looks up a collection and uses its derived value (see Set.Derive).
// Replicas differ in whether that must be rebuilt, so nothing is charged, except in a detached view,
// which always rebuilds it.
func (tx *Tx) UsingDerived(f func()) {
	if !tx.View().Detached() {
		defer tx.Account().SetCounting(tx.Account().SetCounting(false))
	}
	f()
}

// The bytes that new data is charged, besides its text.
const (
	keyPrice    = 64
	itemPrice   = 24 // of a list
	memberPrice = 40 // of a set or lock
	rankPrice   = 72 // of a sorted set
	entryPrice  = 40 // of a stream
)

// fieldPrice includes short texts at a flat rate, so that a compact hash need not be read for it.
func fieldPrice(name, value string) int {
	const flat = 80
	if max(len(name), len(value)) <= listWordMax {
		return flat
	}
	return flat + len(name) + len(value)
}

// priceOf returns what it was charged to write a key, whatever its form. It may stop counting at limit.
func (tx *Tx) priceOf(e *entry, limit int) int {
	price := keyPrice + e.textLen()
	if e.kind() == StringType {
		return price
	}
	const stepsPerElement = 8
	o, elements := e.obj, 0
	if e.compact() {
		o = e.decode()
	}
	if h, ok := o.self.(*Hash); ok && h.packedTTLs != "" { // their price is that of their notes
		o = e.collection()
	}
	add := func(bytes int) bool {
		price, elements = price+bytes, elements+1
		return price <= limit
	}
	switch c := o.self.(readable).handle(nil).self.(type) {
	case *List:
		c.Range(0, c.Len(), func(v string) bool { return add(itemPrice + len(v)) })
	case *Set:
		c.Each(func(m string) bool { return add(memberPrice + len(m)) })
	case *Hash:
		c.Each(func(name, value string) bool { return add(fieldPrice(name, value)) })
	case *ZSet:
		c.Range(0, c.Len(), func(m string, _ float64) bool { return add(rankPrice + len(m)) })
	case *Lock:
		c.Each(func(h Holder) bool { return add(memberPrice + len(h.Owner)) })
	case *Stream:
		for i := 0; i < len(c.nodes) && add(nodePrice(c.nodes[i])); i++ {
			elements += c.nodes[i].Entries.Len()
		}
		c.EachGroup(func(g *stream.Group) { add(g.Price()) })
	}
	if n := o.notes; n != nil { // they have their own copies of the members' names
		dict.Each(&n.deadlines, func(m string, _ Expiry) bool { return add(len(m)) })
		dict.Each(&n.standings, func(m string, s Standing) bool { return add(len(m) * (1 + int(s.Out))) })
	}
	tx.account().Spend(elements * stepsPerElement)
	return price + int(o.notes.bytes())
}

// chargeCopy charges for a copy at the size that it has after a restart, when it shares nothing.
func (tx *Tx) chargeCopy(e *entry) {
	if a := tx.account(); a.Counting() {
		a.Copy(tx.priceOf(e, a.Available()))
	}
}

// The steps of indexWork for each item that it passes or rewrites.
const passSteps, rewriteSteps = 30, 500

// indexWork counts work on watches, attachments and deadlines, which even a fast command can cause. It makes a
// pipeline yield, and a transaction reach its limit.
func (tx *Tx) indexWork(steps int) {
	if tx.FeatureVersion() >= features.V4 {
		tx.turn.cost.Work += steps
		tx.account().Spend(steps)
	}
}

// chargeSamples charges for estimating a key's memory.
func (tx *Tx) chargeSamples(e *entry, samples int) {
	const stepsPerSample = 16
	a := tx.account()
	switch {
	case !a.Counting(), e.kind() == StringType:
	case e.kind() == LockType:
		a.Spend(min(samples, e.collection().self.Len()) * stepsPerSample)
	default:
		if s, ok := e.obj.self.(*Stream); ok {
			a.Spend(s.Groups() * stepsPerSample)
		}
		a.Spend(min(samples, e.elements()) * stepsPerSample)
	}
}

// refund takes a key that is deleted or replaced off what the request has stored.
func (tx *Tx) refund(e *entry) {
	if a := tx.account(); a.Counting() {
		a.Remove(1, tx.priceOf(e, a.Stored))
	}
}

func nodePrice(n *stream.Node) int { return namesPrice(n) + entriesPrice(n, 0, n.Entries.Len()) }

func namesPrice(n *stream.Node) (price int) {
	for _, name := range n.Fields {
		price += itemPrice + len(name)
	}
	return price
}

func entriesPrice(n *stream.Node, from, to int) (price int) {
	for i := from; i < to; i++ {
		price += entryPrice + len(n.Entries.Text(i))
	}
	return price
}
