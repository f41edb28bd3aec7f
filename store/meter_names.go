package store

import (
	"coordd/store/internal/dict"
	"coordd/store/internal/seq"
)

// ticketSamples is how many tickets stand for all in Meter.Coordination.
const ticketSamples = 8

// names counts the items that nameBytes looks at.
func (o *object) names() (count int) {
	if s, ok := o.self.(*Stream); ok {
		s.EachGroup(func(g *Group) { count += 1 + seq.Len(&g.consumers) })
		return count + len(s.nodes)
	}
	if n := o.notes; n != nil {
		return dict.Len(&n.deadlines) + dict.Len(&n.standings) + seq.Len(&n.tickets)
	}
	return 0
}

// nameBytes estimates what a Meter adds to entry.memory, whose result is a reply and so cannot
// change: the names that a collection keeps beside its elements. It looks at up to samples of each kind.
func (o *object) nameBytes(samples int) int64 {
	if s, ok := o.self.(*Stream); ok {
		return s.nameBytes(samples)
	}
	if n := o.notes; n != nil {
		return keyBytes(&n.deadlines, samples) + keyBytes(&n.standings, samples) + n.sampleTicketNames(samples)
	}
	return 0
}

func (n *notes) ticketNameBytes() int64 { return n.sampleTicketNames(ticketSamples) }

func (n *notes) sampleTicketNames(samples int) int64 {
	return extrapolate(seq.Len(&n.tickets), samples, func(i int) int { return textBytes(len(seq.At(&n.tickets, i).Member)) })
}

func (s *Stream) nameBytes(samples int) int64 {
	const groupIndexBytes = 20 * wordBytes // of a group without entries
	bytes := extrapolate(len(s.nodes), samples, func(i int) (fields int) {
		for _, name := range s.nodes[i].fields {
			fields += headBytes + textBytes(len(name))
		}
		return fields
	})
	s.EachGroup(func(g *Group) {
		bytes += int64(groupIndexBytes + textBytes(len(g.name)))
		bytes += extrapolate(seq.Len(&g.consumers), samples, func(i int) int { return textBytes(len(seq.At(&g.consumers, i).name)) })
	})
	return bytes
}

// extrapolate estimates the size of n items from up to samples evenly spaced ones, including the last.
func extrapolate(n, samples int, size func(i int) int) int64 {
	s := spreadSample(samples)
	for i := n - 1; i >= 0; i -= s.stride(n) {
		s.add(size(i))
	}
	return s.of(n)
}

// keyBytes estimates the size of d's keys from the first samples, which are in hash order.
func keyBytes[V any](d *dict.Dict[V], samples int) int64 {
	s := sampling{most: samples}
	dict.Each(d, func(key string, _ V) bool { return s.add(textBytes(len(key))) })
	return s.of(dict.Len(d))
}
