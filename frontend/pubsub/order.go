package pubsub

import (
	"context"
	"maps"
	"slices"
	"time"

	"coordd/commands/core"
	"coordd/ring"
)

// Defer makes a client's subscription commands return once their changes have begun, so
// that a pipeline of them commits together. They must all subscribe or all unsubscribe,
// and their replies must not be sent before Finish.
func (h *Hub) Defer(c *core.Client) { h.of(c).deferred = true }

// Finish ends Defer and waits until the client's changes have taken effect.
func (h *Hub) Finish(c *core.Client) {
	s := h.of(c)
	s.deferred = false
	h.finish(s)
}

// Flush queues the subscription changes that have begun on this node, so that they precede
// whatever it proposes next. It does not wait for them to commit.
func (h *Hub) Flush() {
	if p := h.place.Load(); p != nil {
		p.awaitRehoming()
		for _, part := range p.parts() {
			part.flush()
		}
	}
}

// rehomingWait bounds how long a change in a moving slot delays publishers.
const rehomingWait = 500 * time.Millisecond

// awaitRehoming waits for earlier changes to reach the group that the map sends their
// channel's messages to.
func (p *place) awaitRehoming() {
	if p.aligned.Load() == p.cluster.Map() {
		return
	}
	for now := time.Now(); p.misplaced(now); {
		time.Sleep(time.Millisecond)
	}
}

// misplaced reports whether a recent change that began by then is pending in another group
// than the map names.
func (p *place) misplaced(then time.Time) bool {
	p.mu.RLock()
	defer p.mu.RUnlock()
	m, oldest := p.cluster.Map(), time.Now().Add(-rehomingWait)
	return slices.ContainsFunc(p.parts(), func(part *part) bool {
		part.mu.Lock()
		defer part.mu.Unlock()
		return slices.ContainsFunc(part.pending, func(c *change) bool {
			return !c.settled && !c.began.After(then) && c.began.After(oldest) &&
				!c.name.SpansGroups() && m.Owner(ring.SlotOf(c.name.Text)) != part.group
		})
	})
}

// Sync is Flush, and waits until the changes have committed or ctx ends.
func (h *Hub) Sync(ctx context.Context) {
	p := h.place.Load()
	if p == nil {
		return
	}
	h.Flush()
	for _, part := range p.parts() {
		part.mu.Lock()
		active := part.active
		part.mu.Unlock()
		if active && !part.down.Load() {
			part.awaitProposals(ctx)
		}
	}
}

// EventsEnabled reports whether keyspace events are published.
func (h *Hub) EventsEnabled() bool { return h.events.Load() != 0 }

// awaitProposals waits for the registrations that are in flight now.
func (p *part) awaitProposals(ctx context.Context) {
	p.submitMu.Lock()
	proposals := slices.Collect(maps.Keys(p.inFlight))
	p.submitMu.Unlock()
	for _, done := range proposals {
		select {
		case <-done:
		case <-ctx.Done():
			return
		}
	}
}
