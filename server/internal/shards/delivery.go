package shards

import (
	"math"
	"time"

	"coordd/commands"
	"coordd/commands/core"
)

// Effects come from one source at a time: the local replica or the leader's history. Both
// are ordered by log index, so a switch skips what was delivered and fetches what was not.

// applied is the outlet of a local replica.
func (g *group) applied(r *replica, e *commands.Effects) {
	c, index := g.cluster, e.Index
	if e.Restored {
		view := r.engine.Freeze()
		index = view.Position().Index
		view.Release()
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	switch {
	case e.Restored:
		r.history.reset(index)
	case c.placed.Load():
		r.history.add(e, core.EventClass(c.events.Load()), int(c.historyBytes.Load()))
	default:
		r.history.skip(e, core.EventClass(c.events.Load()))
	}
	if g.source.Load() != r {
		return
	}
	if e.Restored && g.delivered > 0 && c.placed.Load() {
		g.detach() // stream fetches the skipped effects from the leader, then adopts r again
		return
	}
	if e.Restored && c.raft.Load() != nil {
		g.logGap("the replica installed a snapshot", index)
	}
	g.delivered = index
	g.deliver(e)
}

// logGap reports that the undelivered effects up to an index are lost. g.mu is held.
func (g *group) logGap(cause string, through uint64) {
	g.cluster.cfg.Log.Info("gap in a group's messages", "group", g.id, "cause", cause, "after", g.delivered, "through", through)
}

func (g *group) deliver(e *commands.Effects) { g.cluster.cfg.Deliver(Index(g.id), e) }

// adopt makes r the source, unless it is behind the delivered effects or lacks later ones.
func (g *group) adopt(r *replica) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.replica.Load() != r {
		return false
	}
	if g.source.Load() == r {
		return true
	}
	from := cursor{after: g.delivered, touched: g.touching}
	p, err := g.cluster.cfg.Decoders.page(r.history.read(g.cluster.self, from, math.MaxInt))
	if err != nil || p.last < g.delivered || p.lost > g.delivered || from.touched && p.lostTouched > g.delivered {
		return false
	}
	g.deliverPage(p, from)
	g.source.Store(r)
	g.cluster.cfg.EngineChanged(Index(g.id))
	g.gapSince = time.Time{}
	g.abandonPoll()
	return true
}

// detach stops taking effects from the replica. g.mu is held.
func (g *group) detach() {
	if g.source.Swap(nil) != nil {
		g.touching = g.wanted.Load() > 0
		g.cluster.cfg.EngineChanged(Index(g.id))
	}
}

func (g *group) abandonPoll() {
	if g.repoll != nil {
		g.repoll()
	}
}

// position returns the cursor for the next request to the leader.
func (g *group) position() cursor {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.touching = g.wanted.Load() > 0 && (g.touching || g.source.Load() != nil)
	return cursor{after: g.delivered, touched: g.touching}
}

// receive delivers a page from the leader, and reports whether it was of use.
func (g *group) receive(p page, from cursor) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.source.Load() != nil {
		if r, _ := g.local(); r != nil || g.awaitsReplica(p, from) {
			return false
		}
		g.detach()
	}
	if g.touching && !from.touched {
		return false
	}
	g.deliverPage(p, from)
	return true
}

// awaitsReplica gives a departing replica a moment to reach the leader's history, which
// only begins with the cluster's first placement.
func (g *group) awaitsReplica(p page, from cursor) bool {
	const limit = time.Second
	if p.lost <= g.delivered && (!from.touched || p.lostTouched <= g.delivered) {
		return false
	}
	if g.gapSince.IsZero() {
		g.gapSince = time.Now()
	}
	return time.Since(g.gapSince) < limit
}

// deliverPage delivers the part of p that is new. g.mu is held.
func (g *group) deliverPage(p page, from cursor) {
	// Effects from before this node started concern none of its clients.
	starting := g.delivered == 0 && time.Since(g.cluster.started) < historyAge
	if p.lost > g.delivered && !starting {
		g.logGap("the leader's history does not reach back far enough", p.last)
		g.delivered = p.last
		g.deliver(&commands.Effects{Restored: true})
		return
	}
	if from.touched && p.lostTouched > g.delivered {
		g.deliver(&commands.Effects{Index: g.delivered, Now: g.Now(), Touched: touchEverything()})
	}
	for i := range p.entries {
		if e := &p.entries[i]; e.Index > g.delivered {
			g.deliver(e)
		}
	}
	g.delivered = max(g.delivered, p.through)
}

// startTouching honours WantTouched from the current position on.
func (g *group) startTouching() {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.touching && g.wanted.Load() > 0 {
		g.touching = true
		g.abandonPoll()
	}
}
