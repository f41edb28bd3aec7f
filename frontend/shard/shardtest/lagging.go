package shardtest

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"coordd/commands"
	"coordd/frontend/shard"
)

// LaggingNode is a Node without replicas whose effects and map a test can delay.
type LaggingNode struct {
	*Node
	outlet func(group int, e *commands.Effects)
	stale  atomic.Pointer[shard.Map]

	mu   sync.Mutex // guards held, and is held during delivery
	held map[int]*backlog
}

type backlog struct {
	effects []commands.Effects
	resumed chan struct{}
}

// LaggingNode adds a node that is up to date until Hold or HoldMap.
func (c *Cluster) LaggingNode(outlet func(group int, e *commands.Effects)) *LaggingNode {
	n := &LaggingNode{outlet: outlet, held: map[int]*backlog{}}
	n.Node = c.Node(func(group int, e *commands.Effects) {
		n.mu.Lock()
		defer n.mu.Unlock()
		if b := n.held[group]; b != nil {
			e.Touched, e.Emitted = slices.Clone(e.Touched), slices.Clone(e.Emitted)
			b.effects = append(b.effects, *e)
		} else {
			outlet(group, e)
		}
	})
	return n
}

// Hold delays the effects and ReadIndex of groups. Proposals still commit.
func (n *LaggingNode) Hold(groups ...int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, group := range groups {
		if n.held[group] == nil {
			n.held[group] = &backlog{resumed: make(chan struct{})}
		}
	}
}

// Resume ends Hold and delivers what was delayed.
func (n *LaggingNode) Resume(group int) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if b := n.held[group]; b != nil {
		for i := range b.effects {
			n.outlet(group, &b.effects[i])
		}
		delete(n.held, group)
		close(b.resumed)
	}
}

// Restore ends Hold with a snapshot in place of what was delayed.
func (n *LaggingNode) Restore(group int) {
	n.mu.Lock()
	n.held[group].effects = []commands.Effects{{Restored: true}}
	n.mu.Unlock()
	n.Resume(group)
}

// HoldMap keeps the node's map as it is until resume is called.
func (n *LaggingNode) HoldMap() (resume func()) {
	stale, replaced := *n.Map(), make(chan struct{})
	stale.Replaced = replaced
	n.stale.Store(&stale)
	return func() {
		n.stale.Store(nil)
		close(replaced)
	}
}

// Map implements shard.Cluster.
func (n *LaggingNode) Map() *shard.Map {
	if stale := n.stale.Load(); stale != nil {
		return stale
	}
	return n.Node.Map()
}

// Group implements shard.Cluster.
func (n *LaggingNode) Group(index int) shard.Group {
	if index >= n.Map().Groups {
		panic("shardtest: the node's map lacks this group")
	}
	return laggingGroup{&n.groups[index], n}
}

type laggingGroup struct {
	*group
	node *LaggingNode
}

func (g laggingGroup) ReadIndex(ctx context.Context) (int64, error) {
	g.node.mu.Lock()
	b := g.node.held[g.index]
	g.node.mu.Unlock()
	if b != nil {
		select {
		case <-b.resumed:
		case <-ctx.Done():
			return 0, ctx.Err()
		}
	}
	return g.group.ReadIndex(ctx)
}
