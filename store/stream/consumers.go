package stream

import (
	"strings"

	"coordd/store/internal/cow"
	"coordd/store/internal/seq"
)

// Consumer is a reader in a group.
type Consumer struct {
	own     *cow.Owner // the token of the table that may change the consumer; see openConsumer
	name    string
	seen    int64
	active  int64
	pending seq.Seq[ID]
}

// Consumers counts the consumers.
func (g *Group) Consumers() int { return seq.Len(&g.consumers) }

// EachConsumer visits the consumers in the order of their names.
func (g *Group) EachConsumer(f func(c *Consumer)) {
	seq.Each(&g.consumers, 0, seq.Len(&g.consumers), func(c *Consumer) bool {
		g.account().Visit(len(c.name))
		f(c)
		return true
	})
}

// findConsumer is the place of a consumer, or the one it would have.
func (g *Group) findConsumer(name string) (at seq.Cursor, c *Consumer) {
	at = seq.Search(&g.consumers, func(c *Consumer) bool { return c.name < name })
	if at != seq.End(&g.consumers) {
		if c = seq.Get(&g.consumers, at); c.name == name {
			return at, c
		}
	}
	return at, nil
}

// Consumer is a consumer for reading; nil when there is none of this name.
func (g *Group) Consumer(name string) *Consumer {
	_, c := g.findConsumer(name)
	return c
}

// openConsumer is a consumer, which must be there, that g may change. Those that
// were made before the group was copied bear another token than the table that
// they stand in.
func (g *Group) openConsumer(name string) *Consumer {
	g.by.MustBeOpen()
	at, c := g.findConsumer(name)
	if c.own != seq.Owner(&g.consumers) {
		c = &Consumer{own: seq.Owner(&g.consumers), name: c.name, seen: c.seen, active: c.active, pending: seq.Clone(&c.pending)}
		seq.Replace(&g.consumers, at, c)
	}
	return c
}

// MakeConsumer makes a consumer that was seen now (ms). False when there is one
// of this name.
func (g *Group) MakeConsumer(name string, now int64) bool {
	g.by.MustBeOpen()
	at, c := g.findConsumer(name)
	if c != nil {
		return false
	}
	g.account().Write(readerPrice + len(name))
	g.nameBytes += cow.TextBytes(len(name))
	seq.Insert(&g.consumers, at, &Consumer{own: seq.Owner(&g.consumers), name: strings.Clone(name), seen: now, active: Unknown})
	return true
}

// RemoveConsumer takes a consumer away, with what is pending for it. It must be
// there.
func (g *Group) RemoveConsumer(name string) {
	g.by.MustBeOpen()
	at, c := g.findConsumer(name)
	seq.Each(&c.pending, 0, seq.Len(&c.pending), func(id ID) bool {
		g.account().Remove(1, pendingPrice)
		at, p, _ := g.findPending(id)
		g.unindexDelivery(p)
		seq.Remove(&g.pending, at)
		return true
	})
	g.account().Remove(1, readerPrice+len(name))
	g.nameBytes -= cow.TextBytes(len(name))
	seq.Remove(&g.consumers, at)
}

// SawConsumer notes that a consumer, which must be there, has asked for
// something at a time (ms), and got it if it was active.
func (g *Group) SawConsumer(name string, now int64, active bool) {
	c := g.openConsumer(name)
	c.seen = now
	if active {
		c.active = now
	}
}

// SetConsumer makes a consumer if there is none of its name, and sets its Seen and Active.
func (g *Group) SetConsumer(name string, seen, active int64) {
	g.MakeConsumer(name, 0)
	c := g.openConsumer(name)
	c.seen, c.active = seen, active
}

// Name is the consumer's name.
func (c *Consumer) Name() string { return c.name }

// Seen is the log time (ms) at which it last asked for something.
func (c *Consumer) Seen() int64 { return c.seen }

// Active is the log time (ms) at which it last got something, or Unknown.
func (c *Consumer) Active() int64 { return c.active }

// Pending counts what it has not acknowledged.
func (c *Consumer) Pending() int { return seq.Len(&c.pending) }

// NextPending is the first id pending for the consumer that is not before from.
func (c *Consumer) NextPending(from ID) (id ID, ok bool) {
	at := c.findPending(from)
	if at == seq.End(&c.pending) {
		return id, false
	}
	return seq.Get(&c.pending, at), true
}

func (c *Consumer) findPending(id ID) seq.Cursor {
	return seq.Search(&c.pending, func(at ID) bool { return at.Before(id) })
}

func (c *Consumer) release(id ID) { seq.Remove(&c.pending, c.findPending(id)) }
