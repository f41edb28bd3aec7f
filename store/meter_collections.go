package store

import (
	"coordd/internal/features"
	"coordd/store/internal/dict"
	"coordd/store/internal/seq"
	"coordd/store/stream"
)

const (
	// rootBytes is the size of the roots of an unpacked collection's tables.
	rootBytes = 24 * wordBytes
	// notesBytes is the size of notes with the roots of their indexes, and their place in the database's index.
	notesBytes = 64 * wordBytes
	// poolMemberBytes is the size of a member in the index that PICK derives from a set or sorted set.
	poolMemberBytes = 8 * wordBytes
	// groupIndexBytes is the size of the indexes of a consumer group without entries.
	groupIndexBytes = 20 * wordBytes
)

// size estimates the bytes of e in its present state, which differs between replicas. Unlike entry.memory it is no
// reply, so it can change. It takes no samples: every collection without a small limit counts its own bytes.
func (e *entry) size() int64 {
	o := e.obj
	bytes := e.ownBytes(features.Latest)
	switch {
	case o == nil:
		return bytes
	case e.compact():
		return bytes + int64(max(0, o.packed.Capacity()-textBytes(len(e.text))))
	case o.isPacked():
		text, _ := o.packed.Text()
		return bytes + objectBytes + int64(max(textBytes(len(text)), o.packed.Capacity()))
	}
	return bytes + objectBytes + rootBytes + int64(o.elementBytes()+o.indexBytes()) + o.sideBytes(features.Latest)
}

// elementBytes is the size of the elements of an unpacked collection.
func (o *object) elementBytes() (bytes int) {
	switch c := o.self.(type) {
	case *pagedString:
		return c.replaced
	case *List:
		return c.blockBytes()
	case *Set:
		for _, m := range c.list {
			bytes += textBytes(len(m))
		}
		return bytes + dict.KeyBytes(&c.table) + c.Len()*c.form.slotBytes()
	case *Hash:
		return c.textBytes + c.Len()*c.slotBytes()
	case *ZSet:
		if !c.large {
			c.each(0, c.Len(), func(m string, _ float64) bool { bytes += textBytes(len(m)); return true })
		}
		return bytes + dict.KeyBytes(&c.scores) + c.Len()*c.slotBytes()
	case *Lock:
		return dict.KeyBytes(&c.holders) + c.Len()*holderBytes()
	case *Stream:
		c.EachGroup(func(g *stream.Group) { bytes += groupIndexBytes + g.NameBytes() })
		return bytes + streamBytes + len(c.nodes)*nodeBytes + slack(c.textBytes)
	}
	return 0
}

// indexBytes is the size of the indexes of a collection, and of the names in its notes.
func (o *object) indexBytes() (bytes int) {
	if n := o.notes; n != nil {
		bytes += notesBytes + dict.KeyBytes(&n.deadlines) + dict.KeyBytes(&n.standings) + n.ticketNameBytes
		bytes += dict.KeyBytes(&n.causes)
	}
	if o.valueIndex() != nil {
		bytes += o.self.Len() * indexedBytes
	}
	if isPool(o.self.kind()) && o.memberIndex() != nil {
		bytes += o.self.Len() * poolMemberBytes
	}
	return bytes
}

// ticketBytes is what tickets take, with their copies of the members.
func (n *notes) ticketBytes() int64 {
	return int64(slack(seq.Len(&n.tickets)*(ticketBytes+lapseBytes+headBytes+wordBytes)) + n.ticketNameBytes)
}

// nodeTextBytes is the size of a node's entries and field names.
func nodeTextBytes(n *stream.Node) int {
	bytes := n.Entries.Bytes()
	for _, name := range n.Fields {
		bytes += headBytes + textBytes(len(name))
	}
	return bytes
}
