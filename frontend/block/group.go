package block

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"coordd/commands/core"
	blockstate "coordd/commands/state/block"
	"coordd/frontend/shard"
	"coordd/internal/wait"
	"coordd/resp"
)

// group is this node's side of one group.
type group struct {
	shard.Group
	b        *Blocker
	wake     wait.Signal // run has work
	outgoing outgoing    // guarded by the Blocker's clientsMu

	replica   atomic.Pointer[replica] // nil if this node has none
	replicaMu sync.Mutex              // held to change replica
	flushMu   sync.Mutex              // held until the proposal of flushReaders is queued
}

// query runs a read-only command linearizably.
func (g *group) query(db int, args []string) (resp.Reply, error) {
	ctx, cancel := context.WithTimeout(g.b.ctx, g.b.node.RequestTimeout)
	defer cancel()
	replies, err := g.View(ctx, [][]byte{core.EncodeCommand(nil, db, args)})
	if err != nil {
		return resp.Reply{}, err
	}
	return replies[0], nil
}

// knownGroups returns the groups that have been started.
func (b *Blocker) knownGroups() []*group {
	if groups := b.groups.Load(); groups != nil {
		return *groups
	}
	return nil
}

// group returns a group of the slot map.
func (b *Blocker) group(index int) *group {
	if index >= len(b.knownGroups()) {
		b.addGroups(index + 1)
	}
	return b.knownGroups()[index]
}

// owner returns the group that owns a slot, which is initial until a slot has moved.
func (b *Blocker) owner(slot uint16, initial *group) *group {
	if m := b.node.Cluster.Map(); m.Epoch > 0 {
		return b.group(m.Owner(slot))
	}
	return initial
}

// groupOf returns the group that owns all keys of a command, or nil.
func (b *Blocker) groupOf(m *shard.Map, args []string) *group {
	owner := m.Owner(blockstate.HomeSlot(b.table(), args))
	for slot := range blockstate.KeySlots(b.table(), args) {
		if m.Owner(slot) != owner {
			return nil
		}
	}
	return b.group(owner)
}

// addGroups starts groups until there are count. A group begins with a comparison if
// effects may be missing: Observe ignores unknown groups, and a stream starts late.
func (b *Blocker) addGroups(count int) {
	b.groupsMu.Lock()
	defer b.groupsMu.Unlock()
	started := b.knownGroups() != nil
	for i := len(b.knownGroups()); i < count; i++ {
		g := &group{Group: b.node.Cluster.Group(i), b: b, wake: wait.NewSignal()}
		g.outgoing = outgoing{restarted: true, compare: started || g.Engine() == nil}
		g.wake.Notify()
		groups := append(slices.Clone(b.knownGroups()), g)
		b.groups.Store(&groups)
		if b.ctx.Err() == nil {
			b.running.Go(g.run)
		}
	}
}

// followMap reacts to new slot maps until the Blocker is closed.
func (b *Blocker) followMap() {
	for {
		m := b.node.Cluster.Map()
		b.addGroups(m.Groups)
		b.reroute()
		b.touches.wakeAll()
		select {
		case <-m.Replaced:
		case <-b.ctx.Done():
			return
		}
	}
}
