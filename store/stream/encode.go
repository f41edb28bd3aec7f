package stream

import (
	"coordd/store/codec"
	"coordd/store/internal/seq"
)

// Encode writes the node. An entry has its milliseconds relative to First.
func (n *Node) Encode(w *codec.Encoder) {
	n.First.Encode(w)
	n.Last.Encode(w)
	w.Uint(uint64(n.bytes))
	w.Uint(uint64(n.gone))
	w.Uint(uint64(len(n.Fields)))
	for _, name := range n.Fields {
		w.String(name)
	}
	w.Uint(uint64(n.Entries.Len()))
	for i := range n.Entries.Len() {
		millis, seq := n.Entries.ID(i)
		w.Uint(millis)
		w.Uint(seq)
		w.String(n.Entries.Text(i))
	}
}

// Encode writes the group. A pending entry names its consumer by rank. With ordered, the rank after the last
// means unowned, and the order of delivery follows.
func (g *Group) Encode(w *codec.Encoder, ordered bool) {
	w.String(g.name)
	g.last.Encode(w)
	w.Int(g.read)
	w.Uint(uint64(seq.Len(&g.consumers)))
	g.EachConsumer(func(c *Consumer) {
		w.String(c.name)
		w.Int(c.seen)
		w.Int(c.active)
	})
	w.Uint(uint64(seq.Len(&g.pending)))
	seq.Each(&g.pending, 0, seq.Len(&g.pending), func(p PendingEntry) bool {
		rank := seq.Len(&g.consumers)
		if !p.Unowned {
			at, _ := g.findConsumer(p.Consumer)
			rank = seq.Index(&g.consumers, at)
		}
		p.ID.Encode(w)
		w.Uint(uint64(rank))
		w.Int(p.At)
		w.Int(p.Deliveries)
		if ordered {
			w.Uint(p.Order)
		}
		return w.Err == nil
	})
}

// Encode writes the header and all messages, from the oldest.
func (w *Window) Encode(e *codec.Encoder) {
	w.EncodeHeader(e)
	e.Uint(uint64(seq.Len(&w.byAge)))
	seq.Each(&w.byAge, 0, seq.Len(&w.byAge), func(m *Message) bool {
		m.Encode(e)
		return e.Err == nil
	})
}

// EncodeHeader writes the limits and counters.
func (w *Window) EncodeHeader(e *codec.Encoder) {
	e.Ints(w.limits.Seconds, w.limits.PerProducer, w.added, w.duplicates)
}

// Encode writes the message.
func (m *Message) Encode(e *codec.Encoder) {
	e.String(m.Producer)
	e.String(m.Name)
	e.Ints(m.serial, m.Deadline)
	m.entry.Encode(e)
}
