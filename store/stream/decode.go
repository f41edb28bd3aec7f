package stream

import (
	"cmp"

	"coordd/internal/varint"
	"coordd/store/codec"
	"coordd/store/internal/cow"
	"coordd/store/internal/seq"
)

// DecodeNode reads what Node.Encode has written.
func DecodeNode(d *codec.Decoder) *Node {
	n := &Node{First: DecodeID(d), Last: DecodeID(d), bytes: d.Size(), gone: d.Size()}
	for fields := d.Uint(); fields > 0 && d.Err == nil; fields-- {
		n.Fields = append(n.Fields, d.String())
	}
	d.Demand(len(n.Fields) > 0, "node without fields")
	entries := d.Size()
	d.Demand(entries+n.gone <= MaxNodeBytes, "too many entries in a node")
	above := n.First
	for i := 0; i < entries && d.Err == nil; i++ {
		id := ID{n.First.Millis + d.Uint(), d.Uint()}
		text := d.Bytes(d.Uint())
		d.Demand(above.Before(id) || i == 0 && above == id, "entries out of order")
		d.Demand(!n.Last.Before(id), "entries behind the end of their node")
		d.Demand(wellPacked(text, len(n.Fields)), "words of an entry are damaged")
		n.Entries.Append(id.Millis-n.First.Millis, id.Seq, text)
		above = id
	}
	n.Entries.Shrink() // as the stream does with a full node
	d.Demand(!n.Last.Before(n.First), "node ends before it begins")
	return n
}

// wellPacked tells whether Node.FieldsAt may trust a text.
func wellPacked(text []byte, fields int) bool {
	r := varint.Reader{Rest: text}
	pairs := r.Uint()
	if pairs > uint64(len(r.Rest)) {
		return false
	}
	for words := cmp.Or(2*pairs, uint64(fields)); words > 0 && r.Err == nil; words-- {
		r.Bytes()
	}
	return r.Err == nil && !r.More()
}

// DecodeGroup reads what Group.Encode has written.
func DecodeGroup(d *codec.Decoder, ordered bool) *Group {
	g := &Group{name: d.String(), last: DecodeID(d), read: d.Int()}
	for n := d.Uint(); n > 0 && d.Err == nil; n-- {
		c := &Consumer{name: d.String(), seen: d.Int(), active: d.Int()}
		d.Demand(seq.Len(&g.consumers) == 0 || seq.At(&g.consumers, seq.Len(&g.consumers)-1).name < c.name, "consumers out of order")
		seq.Insert(&g.consumers, seq.End(&g.consumers), c)
		g.nameBytes += cow.TextBytes(len(c.name))
	}
	for n := d.Uint(); n > 0 && d.Err == nil; n-- {
		p := PendingEntry{Pending: Pending{ID: DecodeID(d)}}
		consumer := d.Uint()
		p.At, p.Deliveries = d.Int(), d.Int()
		if ordered {
			p.Order, p.Unowned = d.Uint(), consumer == uint64(seq.Len(&g.consumers))
		}
		d.Demand(p.Unowned || consumer < uint64(seq.Len(&g.consumers)), "pending for nobody")
		d.Demand(seq.Len(&g.pending) == 0 || seq.At(&g.pending, seq.Len(&g.pending)-1).ID.Before(p.ID), "pending entries out of order")
		if d.Err != nil {
			break
		}
		if !p.Unowned {
			c := seq.At(&g.consumers, int(consumer))
			p.Consumer = c.name
			seq.Insert(&c.pending, seq.End(&c.pending), p.ID)
		}
		seq.Insert(&g.pending, seq.End(&g.pending), p)
		g.indexDelivery(p)
	}
	return g
}

// DecodeWindow reads what Window.Encode has written.
func DecodeWindow(d *codec.Decoder) *Window {
	w := &Window{}
	w.DecodeHeader(d)
	for n := d.Uint(); n > 0 && d.Err == nil; n-- {
		w.Load(d, DecodeMessage(d))
	}
	return w
}

// DecodeHeader reads what EncodeHeader has written.
func (w *Window) DecodeHeader(d *codec.Decoder) {
	w.limits, w.added, w.duplicates = IdempotencyLimits{d.Int(), d.Int()}, d.Int(), d.Int()
	d.Demand(w.limits.Seconds > 0 && w.limits.PerProducer > 0, "idempotency limits out of range")
}

// DecodeMessage reads what Message.Encode has written.
func DecodeMessage(d *codec.Decoder) *Message {
	return &Message{MessageKey{d.String(), d.String()}, d.Int(), d.Int(), DecodeID(d)}
}

// Load inserts a decoded message, unless it would corrupt one of the orders.
func (w *Window) Load(d *codec.Decoder, m *Message) {
	next := seq.Index(&w.byAge, placeOf(&w.byAge, m, olderMessage))
	d.Demand(m.serial <= w.added, "message number out of range")
	d.Demand(w.find(m.MessageKey) == nil && (next == seq.Len(&w.byAge) || seq.At(&w.byAge, next).serial != m.serial), "duplicate message")
	if d.Err == nil {
		w.insert(m)
	}
}
