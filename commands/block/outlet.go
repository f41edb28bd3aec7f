package block

import (
	"coordd/commands"
	"coordd/internal/once"
)

// Observe takes the effects of a group, counted from 0. It does not block.
func (b *Blocker) Observe(group int, done *commands.Effects) {
	groups := b.knownGroups()
	if group >= len(groups) {
		return // see addGroups
	}
	g, replaced := groups[group], done.Restored
	for _, effect := range done.Emitted {
		switch effect := effect.(type) {
		case ready:
			g.asked(effect.ids, done.Index)
		case served:
			b.deliver(effect)
		case absent:
			if effect.origin == b.node.ID {
				g.requestCompare()
			}
		case once.Replied:
			b.attempts.wake(effect.ID)
		case commands.SlotsChanged:
			replaced = true
		}
	}
	if replaced {
		g.requestCompare()
		b.touches.wakeAll()
	}
	b.touches.wake(done.Touched)
	if local := g.replica.Load(); local != nil {
		if replaced {
			local.Engine.Inspect(0, local.readers.readAll)
		}
		local.readers.finishEntry(done)
	}
}

// mine is the client of this start of this node, if it still waits; clientsMu is held.
func (b *Blocker) mine(id waiterID) *local {
	w := b.clients[id.number]
	if id.origin != b.node.ID || id.start != b.node.Start || w == nil || w.settled || w.leaving {
		return nil
	}
	return w
}

// asked has those claimed who are still there.
func (g *group) asked(ids []waiterID, index uint64) {
	g.b.clientsMu.Lock()
	defer g.b.clientsMu.Unlock()
	for _, id := range ids {
		if w := g.b.mine(id); w != nil {
			g.ask(w, index)
		}
	}
}

// ask has one client claimed; clientsMu is held. A claim goes to the group that asked,
// whatever the slot map says. If the record has moved on, the next group asks again.
func (g *group) ask(w *local, index uint64) {
	if g.news.claims == nil {
		g.news.claims = map[uint64]uint64{}
	}
	g.news.claims[w.number] = max(g.news.claims[w.number], index)
	g.poke()
}

// deliver hands a client its reply, unless coordd.unwait is about to take it back.
func (b *Blocker) deliver(s served) {
	b.clientsMu.Lock()
	defer b.clientsMu.Unlock()
	if w := b.mine(s.id); w != nil {
		b.serve(w, parseReply(s.wire))
	}
}
