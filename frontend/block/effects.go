package block

import (
	"coordd/commands"
	blockstate "coordd/commands/state/block"
	"coordd/commands/state/once"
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
		case blockstate.Ready:
			g.claimConnected(effect.IDs, done.Index)
		case blockstate.Served:
			b.deliver(effect)
		case blockstate.Absent:
			if effect.Origin == b.node.ID {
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
