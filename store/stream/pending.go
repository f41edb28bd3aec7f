package stream

import (
	"coordd/store/internal/seq"
)

// Pending is an entry that a consumer got and has not acknowledged. It may have
// left the stream since.
type Pending struct {
	ID         ID
	Consumer   string
	At         int64 // log time (ms) of the last delivery
	Deliveries int64
}

// PendingEntry is a Pending as its group stores it.
type PendingEntry struct {
	Pending
	Order   uint64 // the entry's place among the deliveries of one millisecond
	Unowned bool   // see Group.Nack
}

// Pending counts what is not acknowledged.
func (g *Group) Pending() int { return seq.Len(&g.pending) }

// NextPending is what is pending under the first id that is not before from.
func (g *Group) NextPending(from ID) (p Pending, ok bool) {
	g.account().Lookup(0)
	at := seq.Search(&g.pending, func(p PendingEntry) bool { return p.ID.Before(from) })
	if at == seq.End(&g.pending) {
		return p, false
	}
	return seq.Get(&g.pending, at).Pending, true
}

// EachPending visits what is pending from one id to another, both included, until
// f returns false. f must not change the group.
func (g *Group) EachPending(from, to ID, f func(p Pending) bool) {
	at, _, _ := g.findPending(from)
	seq.Each(&g.pending, seq.Index(&g.pending, at), seq.Len(&g.pending), func(p PendingEntry) bool {
		g.account().Visit(0)
		return !to.Before(p.ID) && f(p.Pending)
	})
}

// EachPendingOf is EachPending for one consumer, which must be of this group.
func (g *Group) EachPendingOf(c *Consumer, from, to ID, f func(p Pending) bool) {
	at := c.findPending(from)
	seq.Each(&c.pending, seq.Index(&c.pending, at), seq.Len(&c.pending), func(id ID) bool {
		g.account().Lookup(0)
		g.account().Visit(0)
		_, p, _ := g.findPending(id)
		return !to.Before(id) && f(p.Pending)
	})
}

// LastPending is the highest id that is pending, the zero value when none is.
func (g *Group) LastPending() (id ID) {
	if seq.Len(&g.pending) > 0 {
		id = seq.At(&g.pending, seq.Len(&g.pending)-1).ID
	}
	return id
}

// FindPending is what is pending under an id.
func (g *Group) FindPending(id ID) (p Pending, ok bool) {
	_, e, ok := g.findPending(id)
	return e.Pending, ok
}

// findPending is the place of an id, or the one it would have.
func (g *Group) findPending(id ID) (at seq.Cursor, p PendingEntry, ok bool) {
	at = seq.Search(&g.pending, func(p PendingEntry) bool { return p.ID.Before(id) })
	if at == seq.End(&g.pending) {
		return at, p, false
	}
	p = seq.Get(&g.pending, at)
	return at, p, p.ID == id
}

// Assign makes something pending for a consumer, which must be there, in the
// place of whatever is pending under its id.
func (g *Group) Assign(p Pending) { g.Put(PendingEntry{Pending: p}) }

// Put is Assign for an entry with its order, which may be unowned.
func (g *Group) Put(p PendingEntry) {
	g.by.MustBeOpen()
	at, old, found := g.findPending(p.ID)
	if found {
		g.account().Write(0)
		g.detach(old)
	} else {
		g.account().Write(pendingPrice)
	}
	if !p.Unowned {
		c := g.openConsumer(p.Consumer)
		seq.Insert(&c.pending, c.findPending(p.ID), p.ID)
		p.Consumer = c.name
	}
	g.indexDelivery(p)
	if found {
		seq.Replace(&g.pending, at, p)
	} else {
		seq.Insert(&g.pending, at, p)
	}
}

// detach removes a pending entry from its owner and from the index by time.
func (g *Group) detach(p PendingEntry) {
	g.by.MustBeOpen()
	if !p.Unowned {
		g.openConsumer(p.Consumer).release(p.ID)
	}
	g.unindexDelivery(p)
}

// Release ends that an id is pending, and tells whether it was.
func (g *Group) Release(id ID) bool {
	at, p, found := g.findPending(id)
	if found {
		g.account().Remove(1, pendingPrice)
		g.detach(p)
		seq.Remove(&g.pending, at)
	}
	return found
}
