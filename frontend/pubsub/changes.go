package pubsub

import (
	"time"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
)

// How long a change that spans groups waits for one that publishes nothing.
const (
	idleWait     = 250 * time.Millisecond // it has no slots
	electionWait = 2 * time.Second        // it has no leader
)

// leaveTopics unsubscribes a client. Unless the client is deferred, it returns when
// that has taken effect.
func (h *Hub) leaveTopics(p *place, c *core.Client, s *subscriber, k pubsubstate.Kind, names []string) {
	h.beginChange(p, c, s, k, names, false)
	if !s.deferred {
		h.finish(s)
	}
}

func (h *Hub) beginChange(p *place, c *core.Client, s *subscriber, k pubsubstate.Kind, names []string, joins bool) {
	now := time.Now()
	for _, text := range names {
		name := pubsubstate.Topic{Kind: k, Text: text}
		s.needsRefresh = s.needsRefresh || joins && (k == pubsubstate.Pattern || h.isOwn(name))
		p.begin(change{name: name, client: c, subscriber: s, joins: joins, began: now})
	}
}

// begin starts a change in each group that it concerns.
func (p *place) begin(c change) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	for _, part := range p.partsFor(c.client, c.name) {
		if part == p.here {
			c.subscriber.local = append(c.subscriber.local, c)
		} else {
			part.begin(c.repeat())
		}
	}
}

// repeat returns a copy of c that its client also waits for; place.mu is held.
func (c change) repeat() *change {
	c.countOnly = false
	c.subscriber.unsettled.Add(1)
	c.subscriber.begun = append(c.subscriber.begun, &c)
	return &c
}

// settle records that one of the begun changes has taken effect.
func (s *subscriber) settle() {
	if s.unsettled.Add(-1) == 0 {
		select {
		case s.settled <- struct{}{}:
		default:
		}
	}
}

// finish returns when every group has counted a client's changes. After the request
// timeout they take effect regardless. Changes that need no group come last, so that they
// too begin with the reply.
func (h *Hub) finish(s *subscriber) { h.finishOrGiveUp(s, nil) }

// finishOrGiveUp is finish, whose wait also ends when giveUp is closed.
func (h *Hub) finishOrGiveUp(s *subscriber, giveUp <-chan struct{}) {
	p := h.place.Load()
	if p == nil {
		return
	}
	counted := p.await(s, giveUp)
	if h.cfg.RefreshOwn != nil && s.needsRefresh {
		h.cfg.RefreshOwn()
	}
	p.mu.RLock()
	defer p.mu.RUnlock()
	if !counted {
		for _, one := range s.begun {
			one.part.force(one)
		}
	}
	for _, one := range s.local {
		p.here.begin(one.repeat())
	}
	s.begun, s.local, s.needsRefresh = nil, nil, false
}

// await reports whether all begun changes were counted in time.
func (p *place) await(s *subscriber, giveUp <-chan struct{}) bool {
	late, check := time.NewTimer(p.hub.cfg.RequestTimeout), time.NewTicker(idleWait)
	defer late.Stop()
	defer check.Stop()
	for s.unsettled.Load() > 0 {
		select {
		case <-s.settled:
		case <-check.C:
			if p.countedByLiveGroups(s) {
				return false
			}
		case <-late.C:
			return false
		case <-giveUp:
			return false
		case <-p.ctx.Done():
			return false
		}
	}
	return true
}

// countedByLiveGroups reports whether some group has counted a client's changes, and the
// rest are idle or down.
func (p *place) countedByLiveGroups(s *subscriber) (counted bool) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	for _, c := range s.begun {
		c.part.mu.Lock()
		settled, idle := c.settled, !c.part.active
		c.part.mu.Unlock()
		switch {
		case settled:
			counted = true
		case idle && c.name.SpansGroups():
		case c.part.queue.hasItemsBefore(c.began): // the client would get those messages
			return false
		case !c.part.down.Load() && !(c.name.SpansGroups() && p.leaderless(c)):
			return false
		}
	}
	return counted
}

// leaderless reports whether a change has timed out waiting for an election.
func (p *place) leaderless(c *change) bool {
	group := c.part.group
	return p.hasLeader != nil && time.Since(c.began) >= electionWait && group < p.cluster.Map().Groups && !p.hasLeader(group)
}
