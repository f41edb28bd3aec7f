// Package shardtest is an in-memory shard.Cluster of real engines, for tests. Each group has
// one engine, which applies proposals at once. It works inside testing/synctest.
package shardtest

import (
	"context"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/internal/features"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/ring"
	"coordd/store"
)

// Cluster is the state that all nodes share.
type Cluster struct {
	table *commands.Table
	setup func(group int, e *commands.Engine)
	logs  [ring.MaxGroups]*log
	slots atomic.Pointer[shard.Map]

	mu       sync.Mutex // guards the fields below
	nodes    []*Node
	replaced chan struct{}
}

// New returns a cluster at the latest feature version. setup, which may be nil, prepares
// each new engine; it must not call Observe.
func New(table *commands.Table, groups int, setup func(group int, e *commands.Engine)) *Cluster {
	c := &Cluster{table: table, setup: setup, replaced: make(chan struct{})}
	for i := range groups {
		c.open(i, ring.New(groups).SlotsOf(i+1))
	}
	c.publish(shard.Map{Ring: ring.New(groups), Groups: groups})
	return c
}

func (c *Cluster) open(index int, initial ring.SlotSet) {
	s := store.New(ring.SlotOf)
	s.SetGroup(index, initial)
	e := commands.NewEngine(c.table, s)
	e.SetFeatureVersion(features.Latest)
	if c.setup != nil {
		c.setup(index, e)
	}
	e.Observe(func(effects *commands.Effects) {
		c.mu.Lock()
		nodes := c.nodes
		c.mu.Unlock()
		for _, n := range nodes {
			n.deliver(index, *effects)
		}
	})
	c.logs[index] = &log{engine: e}
}

func (c *Cluster) publish(m shard.Map) {
	c.mu.Lock()
	defer c.mu.Unlock()
	defer close(c.replaced)
	c.replaced = make(chan struct{})
	m.Replaced = c.replaced
	c.slots.Store(&m)
}

// Map returns the current slot map.
func (c *Cluster) Map() *shard.Map { return c.slots.Load() }

// Engine returns a group's engine.
func (c *Cluster) Engine(group int) *commands.Engine { return c.logs[group].engine }

// Fail makes a group's requests return err without effect, until it is called with nil.
func (c *Cluster) Fail(group int, err error) {
	l := c.logs[group]
	l.mu.Lock()
	defer l.mu.Unlock()
	l.err = err
}

// OnEntry calls f after each further entry of a group, before the next is applied.
func (c *Cluster) OnEntry(group int, f func(index uint64, now int64, cmds, replies [][]byte)) {
	l := c.logs[group]
	l.mu.Lock()
	defer l.mu.Unlock()
	l.tap = f
}

// DelayReads makes each read of a group take d. In a hosted group that is the replica's lag, which shard.AtLeader avoids.
func (c *Cluster) DelayReads(group int, d time.Duration) { c.logs[group].readDelay.Store(int64(d)) }

// Do applies a command to database 0 of a group.
func (c *Cluster) Do(group int, args ...string) resp.Reply {
	replies, err := c.logs[group].propose([][]byte{core.EncodeCommand(nil, 0, args)})
	if err != nil {
		return resp.Error(err.Error())
	}
	reply, _, _ := resp.ParseDeep(replies[0])
	return reply
}

type log struct {
	engine    *commands.Engine
	readDelay atomic.Int64

	mu    sync.Mutex // guards the fields below, and is held during Apply
	index uint64
	err   error
	tap   func(index uint64, now int64, cmds, replies [][]byte)
}

func (l *log) propose(cmds [][]byte) ([][]byte, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.err != nil {
		return nil, l.err
	}
	l.index++
	now := time.Now().UnixMilli()
	replies := l.engine.Apply(l.index, now, cmds)
	if l.tap != nil {
		l.tap(l.index, now, cmds, replies)
	}
	return replies, nil
}

// Node is one node's access to the cluster. It implements shard.Cluster.
type Node struct {
	cluster *Cluster
	outlet  func(group int, e *commands.Effects)
	groups  [ring.MaxGroups]group
}

// Node adds a node that hosts the given groups. outlet, which may be nil, receives the
// effects of all groups.
func (c *Cluster) Node(outlet func(group int, e *commands.Effects), hosted ...int) *Node {
	n := &Node{cluster: c, outlet: outlet}
	for i := range n.groups {
		n.groups[i].cluster, n.groups[i].index = c, i
		n.Host(i, slices.Contains(hosted, i))
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = append(c.nodes, n)
	return n
}

// Host adds or removes the node's replica of a group.
func (n *Node) Host(group int, hosted bool) { n.groups[group].hosted.Store(hosted) }

// Map implements shard.Cluster.
func (n *Node) Map() *shard.Map { return n.cluster.Map() }

// Group implements shard.Cluster.
func (n *Node) Group(index int) shard.Group { return &n.groups[index] }

// AwaitMap implements shard.Cluster.
func (n *Node) AwaitMap(ctx context.Context, stale *shard.Map) error {
	select {
	case <-stale.Replaced:
	case <-time.After(10 * time.Millisecond):
	case <-ctx.Done():
	}
	return ctx.Err()
}

func (n *Node) deliver(index int, e commands.Effects) {
	if g := &n.groups[index]; !g.hosted.Load() && g.wantTouched.Load() == 0 {
		e.Touched = nil
	}
	if n.outlet != nil {
		n.outlet(index, &e)
	}
}

type group struct {
	cluster     *Cluster
	index       int
	hosted      atomic.Bool
	wantTouched atomic.Int32
}

// Submit applies cmds at once. No option has an effect, since there is nothing to overtake or to wait for.
func (g *group) Submit(ctx context.Context, cmds [][]byte, _ submit.Options) submit.Future {
	replies, err := g.Propose(ctx, cmds)
	return submit.Func(func() ([][]byte, error) { return replies, err })
}

func (g *group) Propose(_ context.Context, cmds [][]byte) ([][]byte, error) {
	return g.cluster.logs[g.index].propose(cmds)
}

func (g *group) Loaded() bool { return true }

// Hold keeps no order with other commands.
func (g *group) Hold(ctx context.Context, cmds [][]byte, options submit.Options) *submit.Held {
	return submit.NewHolder(g).Hold(ctx, cmds, options)
}

func (g *group) ReadIndex(ctx context.Context) (int64, error) { return g.confirm(ctx, false) }

func (g *group) confirm(ctx context.Context, atOnce bool) (int64, error) {
	l, now := g.cluster.logs[g.index], g.Now()
	if d := time.Duration(l.readDelay.Load()); d > 0 && !atOnce && !wait.Sleep(ctx, d) {
		return 0, ctx.Err()
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return now, l.err
}

func (g *group) Read(ctx context.Context) (int64, error) { return g.ReadIndex(ctx) }
func (g *group) Now() int64                              { return time.Now().UnixMilli() }

func (g *group) Engine() *commands.Engine {
	if !g.hosted.Load() {
		return nil
	}
	return g.cluster.Engine(g.index)
}

func (g *group) View(ctx context.Context, cmds [][]byte) ([]resp.Reply, error) {
	now, err := g.confirm(ctx, shard.IsAtLeader(ctx) && g.hosted.Load())
	if err != nil {
		return nil, err
	}
	return g.cluster.Engine(g.index).ViewEncoded(now, rand.Uint64(), cmds)
}

func (g *group) WantTouched() func() {
	g.wantTouched.Add(1)
	return sync.OnceFunc(func() { g.wantTouched.Add(-1) })
}
