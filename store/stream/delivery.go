package stream

import (
	"cmp"

	"coordd/store/internal/seq"
)

// delivery is a pending entry's key in the group's index by delivery time.
type delivery struct {
	at    int64 // Unknown if the entry is unowned, which sorts it first
	order uint64
	id    ID
}

func (p PendingEntry) delivery() delivery {
	if p.Unowned {
		return delivery{Unknown, p.Order, p.ID}
	}
	return delivery{max(p.At, 0), p.Order, p.ID}
}

func (g *Group) findDelivery(d delivery) seq.Cursor {
	return seq.Search(&g.byTime, func(e delivery) bool {
		if e.at != d.at {
			return e.at < d.at
		}
		return cmp.Or(cmp.Compare(e.order, d.order), e.id.Compare(d.id)) < 0
	})
}

func (g *Group) indexDelivery(p PendingEntry) {
	d := p.delivery()
	seq.Insert(&g.byTime, g.findDelivery(d), d)
}

func (g *Group) unindexDelivery(p PendingEntry) { seq.Remove(&g.byTime, g.findDelivery(p.delivery())) }

// Deliver is Assign, except that the entry sorts after all others with the same
// delivery time instead of by ID. It requires features.V2.
func (g *Group) Deliver(p Pending) { g.putLast(PendingEntry{Pending: p}) }

func (g *Group) putLast(p PendingEntry) {
	at := p.delivery().at
	next := seq.Search(&g.byTime, func(d delivery) bool { return d.at <= at })
	if last, ok := seq.Before(&g.byTime, next); ok && last.at == at {
		p.Order = last.order + 1
	}
	g.Put(p)
}

// Nack makes an entry pending without an owner, after the other unowned entries. It
// requires features.V2.
func (g *Group) Nack(id ID, deliveries int64) {
	g.putLast(PendingEntry{Pending: Pending{ID: id, Deliveries: deliveries}, Unowned: true})
}

// Unowned reports whether a pending entry was released by Nack. Its Consumer and At are
// then zero.
func (g *Group) Unowned(p Pending) bool {
	if p.Consumer != "" {
		return false
	}
	_, e, found := g.findPending(p.ID)
	return found && e.Unowned
}

// EachPendingByTime visits the unowned entries in the order of Nack, then the others
// from the oldest delivery on, until f returns false. f must not change the group.
func (g *Group) EachPendingByTime(f func(p Pending) bool) {
	seq.Each(&g.byTime, 0, seq.Len(&g.byTime), func(d delivery) bool {
		g.account().Lookup(0)
		g.account().Visit(0)
		p, _ := g.FindPending(d.id)
		return f(p)
	})
}
