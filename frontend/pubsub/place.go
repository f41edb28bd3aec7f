package pubsub

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"coordd/commands/core"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/frontend/shard"
	"coordd/internal/slots"
	"coordd/internal/wait"
	"coordd/ring"
)

// place is a started hub's view of its cluster: one part for each group.
type place struct {
	Origin string
	Start  uint64

	hub       *Hub
	cluster   shard.Cluster
	hasLeader func(group int) bool // may be nil
	ctx       context.Context      // ends with Hub.Close
	end       context.CancelFunc

	here    *part                     // the channels of this node alone, and all patterns
	groups  atomic.Pointer[[]*part]   // only grows
	aligned atomic.Pointer[shard.Map] // a map that agrees with every part's homed slots, or nil

	barriers atomic.Uint64  // how many have been queued
	progress wait.Broadcast // a part has received or handed out something

	// mu is held exclusively while parts are added or topics move between them. It is
	// taken before any part.mu.
	mu      sync.RWMutex
	changed chan struct{} // closed and replaced by rearrange
	// overtaken has the slots that changed their home before the release arrived. Their
	// messages in any other group are older than those already delivered, and are dropped.
	// It changes only in rearrange, so any part.mu also protects a read.
	overtaken slots.Set
}

func newPlace(h *Hub, c Cluster) *place {
	p := &place{Origin: c.Origin, Start: c.Start, hub: h, cluster: c.Cluster, hasLeader: c.HasLeader, changed: make(chan struct{})}
	p.ctx, p.end = context.WithCancel(context.Background())
	p.here = newPart(h, p, -1)
	m := p.cluster.Map()
	parts := make([]*part, m.Groups)
	for group := range parts {
		parts[group] = newPart(h, p, group)
		parts[group].assume(m.Ring.SlotsOf(group + 1))
	}
	p.groups.Store(&parts)
	p.aligned.Store(m)
	return p
}

func (p *place) isThisStart(node string, start uint64) bool {
	return node == p.Origin && start == p.Start
}

// parts returns the parts of all groups. Appending to the result copies it.
func (p *place) parts() []*part { return slices.Clip(*p.groups.Load()) }

// part returns a group's part. Effects can name a new group before the map does.
func (p *place) part(group int) *part {
	if group >= len(p.parts()) {
		p.rearrange(func() { p.grow(group + 1) })
	}
	return p.parts()[group]
}

// awaitLog returns a group's log once the map has that group.
func (p *place) awaitLog(ctx context.Context, group int) (shard.Group, error) {
	for m := p.cluster.Map(); group >= m.Groups; m = p.cluster.Map() {
		select {
		case <-m.Replaced:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	return p.cluster.Group(group), nil
}

// followMap adds the parts of new groups, until the hub is closed.
func (p *place) followMap() {
	for {
		m := p.cluster.Map()
		p.rearrange(func() { p.grow(m.Groups) })
		select {
		case <-m.Replaced:
		case <-p.ctx.Done():
			return
		}
	}
}

// rearrange runs f with the place and the parts of all groups locked.
func (p *place) rearrange(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, part := range p.parts() {
		part.mu.Lock()
	}
	f()
	for _, part := range p.parts() {
		part.mu.Unlock()
	}
	p.aligned.Store(p.alignedMap())
	close(p.changed)
	p.changed = make(chan struct{})
}

// alignedMap returns the map if every slot is homed at its owner, or else nil; mu is held.
func (p *place) alignedMap() *shard.Map {
	m, parts := p.cluster.Map(), p.parts()
	for slot := range uint16(ring.Slots) {
		if owner := m.Owner(slot); owner >= len(parts) || !parts[owner].homed.Has(slot) {
			return nil
		}
	}
	return m
}

// grow adds parts until there are n. It runs in rearrange, which unlocks them.
func (p *place) grow(n int) {
	for parts := p.parts(); len(parts) < n; parts = p.parts() {
		added := newPart(p.hub, p, len(parts))
		added.mu.Lock()
		added.inherit(parts)
		added.start()
		grown := append(parts, added)
		p.groups.Store(&grown)
	}
}

// inherit gives a new part the subscriptions that span all groups. Clients that are
// changing one wait for this group too.
func (p *part) inherit(others []*part) {
	type subscription struct {
		name   pubsubstate.Topic
		client *core.Client
	}
	changing := map[subscription]*change{}
	for _, other := range others {
		for name, t := range other.topics {
			if name.SpansGroups() {
				p.admit(name, t)
			}
		}
		for _, c := range other.pending {
			if !c.settled && c.name.SpansGroups() {
				changing[subscription{c.name, c.client}] = c
			}
		}
	}
	for _, c := range changing {
		if c.joins { // the group may count the client before it registers; see subscribers.importCounts
			c.client.Hold()
		}
		p.topic(c.name).clients[c.client] = struct{}{}
		p.enqueue(c.repeat())
	}
}

// partsOf are the groups that messages for a topic come from; mu is held.
func (p *place) partsOf(t pubsubstate.Topic) []*part {
	parts := p.parts()
	switch {
	case t.Kind == pubsubstate.Pattern:
		return append(parts, p.here)
	case p.hub.isOwn(t):
		return []*part{p.here}
	case t.SpansGroups():
		return parts
	}
	slot := ring.SlotOf(t.Text)
	home := slices.IndexFunc(parts, func(part *part) bool { return part.homed.Has(slot) })
	return parts[home : home+1]
}

// partsFor is partsOf for one client. On the Sentinel port it hears only this node's own
// messages, and so subscribes without a quorum.
func (p *place) partsFor(c *core.Client, t pubsubstate.Topic) []*part {
	if c.OnSentinelPort() {
		return []*part{p.here}
	}
	return p.partsOf(t)
}

// eachTopic visits the topics of all parts.
func (p *place) eachTopic(visit func(pubsubstate.Topic, *topic)) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	for _, part := range append(p.parts(), p.here) {
		part.mu.Lock()
		for name, t := range part.topics {
			visit(name, t)
		}
		part.mu.Unlock()
	}
}

// drop ends a subscription of a client that is gone.
func (p *place) drop(name pubsubstate.Topic, c *core.Client) {
	p.mu.RLock()
	defer p.mu.RUnlock()
	for _, part := range p.partsFor(c, name) {
		part.drop(name, c)
	}
}
