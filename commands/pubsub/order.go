package pubsub

import (
	"context"
	"maps"
	"slices"

	"coordd/commands"
)

// Defer makes a client's subscription commands return once their changes have begun, so
// that a pipeline of them commits together. They must all subscribe or all unsubscribe,
// and their replies must not be sent before Finish.
func (h *Hub) Defer(c *commands.Client) { h.of(c).deferred = true }

// Finish ends Defer and waits until the client's changes have taken effect.
func (h *Hub) Finish(c *commands.Client) {
	s := h.of(c)
	s.deferred = false
	h.finish(s)
}

// Flush queues the subscription changes that have begun on this node, so that they precede
// whatever it proposes next. It does not wait for them to commit.
func (h *Hub) Flush() {
	if p := h.place.Load(); p != nil {
		for _, part := range p.parts {
			part.flush()
		}
	}
}

// Sync is Flush, and waits until the changes have committed or ctx ends.
func (h *Hub) Sync(ctx context.Context) {
	p := h.place.Load()
	if p == nil {
		return
	}
	h.Flush()
	for _, part := range p.parts {
		part.awaitProposals(ctx)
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
