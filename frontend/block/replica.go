package block

import (
	"sync/atomic"

	"coordd/commands"
)

// replica is this node's copy of a group, with the XREAD clients that wait on it.
type replica struct {
	*commands.Engine
	readers *readers
	retired atomic.Bool // even if the engine returns, some of its effects were hidden
}

// ReplicaChanged must be called after the Engine of a group of Node.Cluster has
// changed. It does not block.
func (b *Blocker) ReplicaChanged(group int) {
	if groups := b.knownGroups(); group < len(groups) {
		if local := groups[group].replica.Load(); local != nil {
			local.retired.Store(true)
		}
		groups[group].wake.Notify()
	}
}

// currentReplica returns the group's replica, or nil. It displaces the readers of an
// earlier one.
func (g *group) currentReplica() *replica {
	g.replicaMu.Lock()
	defer g.replicaMu.Unlock()
	engine := g.Engine()
	if old := g.replica.Load(); old != nil {
		if old.Engine == engine && !old.retired.Load() {
			return old
		}
		g.replica.Store(nil)
		old.readers.displaceAll()
	}
	if engine == nil {
		return nil
	}
	current := &replica{Engine: engine, readers: newReaders()}
	g.replica.Store(current)
	engine.SetWatcher(current.readers)
	return current
}
