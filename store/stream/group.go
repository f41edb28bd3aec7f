package stream

import (
	"maps"
	"strings"

	"coordd/internal/budget"
	"coordd/store/internal/cow"
	"coordd/store/internal/seq"
)

// Group is a group of consumers of a stream: how far it has read, and which consumer got
// what and has not acknowledged it. The methods that change it are for one got
// from Open. What happens in a group is no change
// of the key for WATCH.
type Group struct {
	own *cow.Owner // the token of the stream that may change the group
	by  Host       // the stream that has opened the group

	name      string
	last      ID
	read      int64
	pending   seq.Seq[PendingEntry] // sorted by ID
	byTime    seq.Seq[delivery]     // the same entries, by delivery time
	consumers seq.Seq[*Consumer]
	nameBytes int // the memory of the consumers' names
}

// Unknown is in the place of a time that has not been, and of a count that
// is not known.
const Unknown = -1

// Host is the stream through which a group is used.
type Host interface {
	// MustBeOpen panics unless the running command has opened the stream for writing.
	MustBeOpen()
	// Account returns what pays for the use of the stream, or nil.
	Account() *budget.Account
}

// What a request is charged for the parts of a group, in bytes.
const (
	pendingPrice = 128
	readerPrice  = 192 // a consumer or a group
)

// NewGroup makes a group that has read up to an ID, the read-th (or Unknown) entry of its stream.
func NewGroup(own *cow.Owner, name string, last ID, read int64) *Group {
	return &Group{own: own, name: strings.Clone(name), last: last, read: read}
}

// Open returns the group for changing. That is a copy if the group has another owner.
func (g *Group) Open(own *cow.Owner, by Host) *Group {
	if g.own != own {
		g = &Group{
			own: own, name: g.name, last: g.last, read: g.read, nameBytes: g.nameBytes,
			pending: seq.Clone(&g.pending), byTime: seq.Clone(&g.byTime), consumers: seq.Clone(&g.consumers),
		}
	}
	g.by = by
	return g
}

// ReadBy returns the group for reading, in a form that charges the Account of a Host.
func (g *Group) ReadBy(by Host) *Group {
	if g.by == by {
		return g
	}
	return &Group{
		by: by, name: g.name, last: g.last, read: g.read,
		pending: seq.ReadOnly(&g.pending), byTime: seq.ReadOnly(&g.byTime), consumers: seq.ReadOnly(&g.consumers),
	}
}

func (g *Group) account() *budget.Account {
	if g.by == nil {
		return nil
	}
	return g.by.Account()
}

// Name is the group's name.
func (g *Group) Name() string { return g.name }

// Last is the id up to which the group has read.
func (g *Group) Last() ID { return g.last }

// Read is how many entries of the stream there were up to Last, or Unknown.
func (g *Group) Read() int64 { return g.read }

// SetLast sets Last and Read.
func (g *Group) SetLast(last ID, read int64) {
	g.by.MustBeOpen()
	g.last, g.read = last, read
}

// NameBytes returns the memory of the names of the group and its consumers.
func (g *Group) NameBytes() int { return cow.TextBytes(len(g.name)) + g.nameBytes }

// Price returns what a request is charged for the whole group, in bytes.
func (g *Group) Price() int {
	price := readerPrice + len(g.name) + pendingPrice*g.Pending()
	seq.Each(&g.consumers, 0, g.Consumers(), func(c *Consumer) bool { price += readerPrice + len(c.name); return true })
	return price
}

// Consistent reports whether the indexes of the group agree with each other.
func (g *Group) Consistent() bool {
	owned, listed := map[ID]string{}, map[ID]string{}
	pending, timed := map[ID]int{}, map[ID]int{}
	for i := range seq.Len(&g.pending) {
		p := seq.At(&g.pending, i)
		pending[p.ID]++
		if !p.Unowned {
			owned[p.ID] = p.Consumer
		}
	}
	for i := range seq.Len(&g.byTime) {
		timed[seq.At(&g.byTime, i).id]++
	}
	names := 0
	for i := range seq.Len(&g.consumers) {
		c := seq.At(&g.consumers, i)
		names += cow.TextBytes(len(c.name))
		for j := range seq.Len(&c.pending) {
			listed[seq.At(&c.pending, j)] += c.name
		}
	}
	return maps.Equal(owned, listed) && maps.Equal(pending, timed) && names == g.nameBytes
}
