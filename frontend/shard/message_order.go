package shard

import (
	"slices"
	"sync"

	"coordd/commands"
)

// MessageOrder tags those calls of one connection that may cause messages, so that subscribers
// receive them in order although each group delivers its own. A call names the connection's last
// call in each group that it has used since its last call in this one. A connection that stays in
// one group therefore gets no tags.
//
// The zero value is ready for use. Calls in different groups may be tagged concurrently; they are
// then not ordered with each other.
type MessageOrder struct {
	mu sync.Mutex // guards calls
	calls
}

// calls has a connection's last call in each group.
type calls struct {
	sender string
	clock  uint64 // counts the recorded calls
	last   []lastCall
}

type lastCall struct {
	commands.Predecessor
	recorded uint64 // the clock after it; 0 if there is no call
	follows  uint64 // the clock when it was tagged: it is delivered after all calls up to that
	tagged   uint64 // the same for the call in flight
}

// Tag returns args, wrapped if necessary, for a group. It covers the later calls of the same batch.
func (o *MessageOrder) Tag(group int, args []string) []string {
	o.mu.Lock()
	defer o.mu.Unlock()
	if tag := o.next(group, false); tag.After != nil {
		return tag.Wrap(args)
	}
	return args
}

// Applied records that the call which was last tagged for a group ran at a log index.
func (o *MessageOrder) Applied(group int, index uint64) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.record(commands.Predecessor{Group: group, Index: index})
}

// next returns the tag for a call in a group. The log alone does not order a step within its
// group: it may be delivered ahead of its position.
func (c *calls) next(group int, step bool) (tag commands.Ordered) {
	for len(c.last) <= group {
		c.last = append(c.last, lastCall{})
	}
	own := &c.last[group]
	own.tagged = c.clock
	for g := range c.last {
		switch l := &c.last[g]; {
		case l.recorded <= own.follows:
		case l.Step != 0:
			tag.Sender, tag.After = c.sender, append(tag.After, l.Predecessor)
		case g != group || step:
			tag.After = append(tag.After, l.Predecessor)
		}
	}
	return tag
}

func (c *calls) record(p commands.Predecessor) {
	c.clock++
	l := &c.last[p.Group]
	*l = lastCall{Predecessor: p, recorded: c.clock, follows: l.tagged}
}

// MessageSteps tags the calls of one cross-group transaction, whose groups apply them in any order.
type MessageSteps struct {
	order *MessageOrder
	calls
}

// Begin starts an attempt at a transaction. sender must identify the connection in the cluster.
func (o *MessageOrder) Begin(sender string) *MessageSteps {
	o.mu.Lock()
	defer o.mu.Unlock()
	return &MessageSteps{o, calls{sender, o.clock, slices.Clone(o.last)}}
}

// Tag wraps the transaction's next call that may cause messages. Either all tagged calls must run
// or none, so no wrapper that can refuse one may be added afterwards.
func (s *MessageSteps) Tag(group int, args []string) []string {
	tag := s.next(group, true)
	s.order.mu.Lock()
	defer s.order.mu.Unlock()
	s.clock = s.order.clock // an attempt with an unknown outcome must not share numbers with the next
	s.order.clock++
	tag.Sender, tag.Step = s.sender, s.order.clock
	s.record(commands.Predecessor{Group: group, Step: tag.Step})
	return tag.Wrap(args)
}

// Commit orders the connection's later calls after the transaction, which must be applied by then.
func (s *MessageSteps) Commit() {
	for i := range s.last {
		s.last[i].Done = s.last[i].Step != 0
	}
	s.order.mu.Lock()
	defer s.order.mu.Unlock()
	s.order.sender, s.order.last = s.sender, s.last
}
