package pubsub

import (
	"slices"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/ring"
)

// The node executes SUBSCRIBE, but apply executes a transaction. A PUBLISH after a SUBSCRIBE in one
// transaction must count the client and reach it, so a pubsubstate.Subscription takes SUBSCRIBE's place.
// That only anticipates the ordinary registration, which follows when the reply is built and decides
// both the subscribers and the counts.

// Ahead returns the log command for a SUBSCRIBE in a transaction of a group, or nil if no message of that
// group would reach the client through it. author is that of the client's EXEC (core.Client.Author).
func (h *Hub) Ahead(c *core.Client, group int, author string, spec *core.Spec, args []string) []string {
	p := h.place.Load()
	k := slices.Index(joined[:], spec.Name)
	if p == nil || k < 0 {
		return nil
	}
	s := h.of(c)
	if s.exec != author || s.group != group { // a refused EXEC is sent to another group
		s.exec, s.group = author, group
		s.ahead, s.aheadBytes = map[pubsubstate.Topic]bool{}, 0
	}
	price := p.priceOfJoining(s, pubsubstate.Kind(k), args[1:])
	if !h.memory.fits(len(args)-1, s.aheadBytes+price) {
		return nil
	}
	s.aheadBytes += price
	subscription := pubsubstate.Subscription{Node: p.Origin, Start: p.Start, Author: author}
	for _, text := range args[1:] {
		name := pubsubstate.Topic{Kind: pubsubstate.Kind(k), Text: text}
		_, subscribed := s.topics[k][text]
		if subscribed || s.ahead[name] || h.isOwn(name) {
			continue
		}
		increment := pubsubstate.Count{Topic: name}
		if name.Kind == pubsubstate.Pattern || p.cluster.Map().Owner(ring.SlotOf(text)) == group {
			increment.N = 1
		} else if !name.SpansGroups() {
			continue
		}
		s.ahead[name] = true
		subscription.Increments = append(subscription.Increments, increment)
	}
	if len(subscription.Increments) == 0 {
		return nil
	}
	return subscription.Command()
}

// expect keeps the messages that follow in the same entry for the new subscriber.
func (p *part) expect(e pubsubstate.Subscribed) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, name := range e.Topics {
		p.topic(name).joining++
	}
}

// enter subscribes a client whose EXEC is still in progress. Any other has been told that the outcome
// is unknown.
func (p *part) enter(e pubsubstate.Subscribed) {
	c := p.hub.waiting(e.Author)
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, name := range e.Topics {
		t := p.topic(name)
		t.joining--
		connected := c != nil && !c.Ended()
		if connected && (name.SpansGroups() || p.counts(name)) {
			c.Hold()
			t.clients[c] = struct{}{}
		}
		p.tidy(name, t)
		p.mark(name)
	}
	for _, late := range p.pending { // its SUBSCRIBE began before this entry was delivered
		isJoining := late.joins && !late.settled && !late.ahead && !late.countOnly
		if late.client != c || !isJoining {
			continue
		}
		if _, listens := p.topics[late.name].clients[c]; listens {
			p.withdraw(late)
			late.ahead = true
		}
	}
}

// waiting returns the client that waits for the reply to an author's command, or nil.
func (h *Hub) waiting(author string) *core.Client {
	h.mu.Lock()
	defer h.mu.Unlock()
	for c := range h.clients {
		if c.Wrote(author) > 0 {
			return c
		}
	}
	return nil
}
