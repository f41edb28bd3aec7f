package pubsub

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
)

// part is one group's messages and who of this node's clients gets them. With
// group -1 there is no group: messages come from this node itself.
type part struct {
	hub   *Hub
	place *place
	group int
	queue *queue

	misses misses
	order  sequencer

	mu       sync.Mutex // guards all below
	topics   map[pubsubstate.Topic]*topic
	patterns map[string]*topic // those of topics that are patterns
	peak     int               // of len(topics), since the maps were made
	registrar
	ownership
	replay replay
}

// topic is a channel or pattern with the clients of this node that get its
// messages, and how many are about to or about to get no more.
type topic struct {
	clients          map[*core.Client]struct{}
	joining, leaving int
}

func newPart(h *Hub, p *place, group int) *part {
	added := &part{
		hub: h, place: p, group: group, queue: newQueue(&h.queueLimit),
		topics: map[pubsubstate.Topic]*topic{}, patterns: map[string]*topic{},
		registrar: registrar{
			dirty: map[pubsubstate.Topic]struct{}{}, sent: map[uint64][]pubsubstate.Topic{}, ignored: map[pubsubstate.Topic]struct{}{},
			inFlight: map[chan struct{}]struct{}{}, ctx: p.ctx,
		},
	}
	added.order.part = added
	return added
}

// start has the part hand out and register until the hub is closed; mu is held.
func (p *part) start() {
	context.AfterFunc(p.ctx, p.queue.close)
	go p.handOut()
	p.announce()
}

// topic finds or makes a topic; mu is held.
func (p *part) topic(name pubsubstate.Topic) *topic {
	t := p.topics[name]
	if t == nil {
		t = &topic{clients: map[*core.Client]struct{}{}}
		name.Text = strings.Clone(name.Text)
		p.topics[name] = t
		p.peak = max(p.peak, len(p.topics))
		p.hub.memory.add(topicPrice(name.Text))
		if name.Kind == pubsubstate.Pattern {
			p.patterns[name.Text] = t
		}
		p.queue.wanted.Store(true)
	}
	return t
}

// tidy forgets a topic that nobody needs any more; mu is held.
func (p *part) tidy(name pubsubstate.Topic, t *topic) {
	if len(t.clients) == 0 && t.joining == 0 && t.leaving == 0 {
		delete(p.topics, name)
		p.hub.memory.add(-topicPrice(name.Text))
		if name.Kind == pubsubstate.Pattern {
			delete(p.patterns, name.Text)
		}
		p.queue.wanted.Store(len(p.topics) > 0)
	}
}

// shrink frees the space of many former topics, which Go's maps would keep; mu is held.
func (p *part) shrink() {
	const leastFreed = 1024
	if p.peak < 4*len(p.topics)+leastFreed {
		return
	}
	p.peak = len(p.topics)
	p.topics = maps.Collect(maps.All(p.topics))
	p.patterns = maps.Collect(maps.All(p.patterns))
	p.dirty = maps.Collect(maps.All(p.dirty))
	p.pending = slices.Clone(p.pending)
}

// change is a client's joining or leaving of a topic in one group.
type change struct {
	name       pubsubstate.Topic
	client     *core.Client
	subscriber *subscriber
	joins      bool
	began      time.Time
	countOnly  bool // it only waits for the count; another change moves the client

	part    *part  // guarded by place.mu; its mu guards all below
	ahead   bool   // it listens already, and is only counted once more
	batch   uint64 // of the first registration that tells of it; 0: none yet
	settled bool
	// earlier has batch for the parts that it has left. On a node that lags, the slot may
	// have returned to such a group in time for that registration.
	earlier map[*part]uint64
}

// take carries a change out; mu is held. A message that follows must not overtake
// the reply to SUBSCRIBE, which is yet to be written.
func (p *part) take(c *change) {
	if c.settled {
		return
	}
	c.settled = true
	t := p.withdraw(c)
	switch {
	case c.countOnly:
	case c.joins:
		c.client.Hold()
		t.clients[c.client] = struct{}{}
	default:
		delete(t.clients, c.client)
	}
	p.tidy(c.name, t)
	c.subscriber.settle()
}

// withdraw removes a change from its topic's expected count; mu is held.
func (p *part) withdraw(c *change) *topic {
	t := p.topic(c.name)
	switch {
	case c.countOnly:
	case !c.joins:
		t.leaving--
	case !c.ahead:
		t.joining--
	}
	return t
}

// begin notes a change that is to take place: when the group has counted it or,
// where there is no group, at once.
func (p *part) begin(c *change) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.enqueue(c)
}

// enqueue is begin with mu held.
func (p *part) enqueue(c *change) {
	c.part, c.ahead, c.batch = p, false, c.earlier[p]
	t := p.topic(c.name)
	_, listens := t.clients[c.client]
	switch {
	case c.countOnly:
	case !c.joins:
		t.leaving++
	case listens:
		c.ahead = true
	default:
		t.joining++
	}
	if p.group < 0 {
		p.take(c)
		return
	}
	p.pending = append(p.pending, c)
	p.mark(c.name)
}

// force carries a change out that nobody could count in time.
func (p *part) force(c *change) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.joins && !c.settled && !p.replay.ended && p.homed.Len() > 0 {
		p.replay.early = append(p.replay.early, c)
	}
	p.take(c)
}

// drop has a client that is gone get no more messages of a topic.
func (p *part) drop(name pubsubstate.Topic, c *core.Client) {
	p.mu.Lock()
	defer p.mu.Unlock()
	t := p.topics[name]
	if t == nil {
		return
	}
	delete(t.clients, c)
	p.tidy(name, t)
	if p.group >= 0 {
		p.mark(name)
	}
}
