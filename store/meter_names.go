package store

import (
	"coordd/store/internal/dict"
	"coordd/store/internal/seq"
)

// nameSamples is how many names of one kind stand for all of a collection's.
const nameSamples = 8

// nameBytes estimates what a Meter adds to entry.memory, whose result is a reply and so cannot
// change: the names that a collection keeps beside its elements.
func (o *object) nameBytes() int64 {
	if s, ok := o.self.(*Stream); ok {
		return s.nameBytes()
	}
	if n := o.notes; n != nil {
		return keyBytes(&n.deadlines) + keyBytes(&n.standings) + n.ticketNameBytes()
	}
	return 0
}

func (n *notes) ticketNameBytes() int64 {
	return extrapolate(seq.Len(&n.tickets), func(i int) int { return textBytes(len(seq.At(&n.tickets, i).Member)) })
}

func (s *Stream) nameBytes() int64 {
	const groupIndexBytes = 20 * wordBytes // of a group without entries
	bytes := extrapolate(len(s.nodes), func(i int) (fields int) {
		for _, name := range s.nodes[i].fields {
			fields += headBytes + textBytes(len(name))
		}
		return fields
	})
	s.EachGroup(func(g *Group) {
		bytes += int64(groupIndexBytes + textBytes(len(g.name)))
		bytes += extrapolate(seq.Len(&g.consumers), func(i int) int { return textBytes(len(seq.At(&g.consumers, i).name)) })
	})
	return bytes
}

// extrapolate estimates the size of n items from evenly spaced ones, including the last.
func extrapolate(n int, size func(i int) int) int64 {
	var s sampling
	for i := n - 1; i >= 0; i -= n/nameSamples + 1 {
		s.add(size(i))
	}
	return s.of(n)
}

// keyBytes estimates the size of d's keys from the first few, which are in hash order.
func keyBytes[V any](d *dict.Dict[V]) int64 {
	s := sampling{most: nameSamples}
	dict.Each(d, func(key string, _ V) bool { return s.add(textBytes(len(key))) })
	return s.of(dict.Len(d))
}
