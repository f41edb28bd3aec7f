// Package shards gives a node access to every data group, through its own replica if it has
// one and through the group's leader otherwise. It implements the interfaces of package shard.
//
// The node receives each group's effects once and in log order. Every replica of a placed
// group keeps a short history of them, which other nodes poll by log index. A node without a
// replica batches its reads to the leader.
//
// Throughout package server a group is an int ID, as in package ring and in what users see:
// Registry is 0 and data groups count from First. Raft converts it to raftfsm's uint32, and
// Index and ID to and from the indexes of package commands, which count data groups from 0.
// ByIndex, ByID and Set do the latter for callbacks, slices and sets.
package shards

import (
	"context"
	"iter"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/shard"
	"coordd/internal/stall"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/ring"
)

// Config connects a Cluster to its node.
type Config struct {
	// Deliver consumes the effects of the group with an index. Calls for one group never overlap.
	Deliver func(index int, e *commands.Effects)
	// EngineChanged is called when Group.Engine has a new value. It must not block.
	EngineChanged func(index int)
	// AfterRead is called after a read in the group with an ID was confirmed, and may fail it.
	AfterRead func(ctx context.Context, id int) error
	// MayReadStale reports whether a read in that group may do without the leader, and so without AfterRead.
	MayReadStale func(id int) bool
	// KeepsSlots reports whether this node's map is current, and no slots are leaving the group with an ID.
	KeepsSlots func(ctx context.Context, id int) bool
	Decoders   Decoders
	StaleReads bool
	Log        *slog.Logger
}

// Cluster implements shard.Cluster. Its methods take group IDs, except for Group.
type Cluster struct {
	cfg     Config
	raft    atomic.Pointer[raftfsm.Node] // nil until Attach
	started time.Time
	self    string // the node ID
	groups  [ring.MaxGroups]group
	parked  parkedReplies

	placed       atomic.Bool   // some nodes may lack replicas
	historyBytes atomic.Int64  // see LimitHistory
	events       atomic.Uint32 // the enabled keyspace events

	mu       sync.Mutex // held while the map or the enabled events change
	current  atomic.Pointer[shard.Map]
	initial  atomic.Pointer[ring.Ring]
	replaced chan struct{}
}

// New returns a Cluster without groups. Call Configure before Raft opens.
func New() *Cluster {
	c := &Cluster{replaced: make(chan struct{})}
	c.current.Store(&shard.Map{Replaced: c.replaced})
	c.historyBytes.Store(emittedBytes)
	for i := range c.groups {
		g := &c.groups[i]
		g.cluster, g.id, g.Holder = c, ID(i), submit.NewHolder(routedLog{g})
		g.views = newViewSender(g, viewCall)
		g.tryViews = newViewSender(g, tryViewCall)
		g.marks.send = g.sendMarks
	}
	return c
}

// Configure is separate from New because the consumers of effects refer to the Cluster.
func (c *Cluster) Configure(cfg Config) { c.cfg = cfg }

// Attach makes the groups usable once Raft has opened.
func (c *Cluster) Attach(raft *raftfsm.Node) {
	c.started, c.self = time.Now(), raft.ID()
	c.SetInitialGroups(raft.InitialGroups())
	c.raft.Store(raft)
}

// Run streams the effects of groups without a local replica until ctx ends.
func (c *Cluster) Run(ctx context.Context, activity *wait.Activity) {
	var streams sync.WaitGroup
	defer streams.Wait()
	for running := 0; ; {
		m := c.Map()
		for ; c.placed.Load() && running < m.Groups; running++ {
			g := &c.groups[running]
			streams.Go(func() { g.stream(ctx, activity) })
		}
		select {
		case <-ctx.Done():
			return
		case <-m.Replaced:
		}
	}
}

// Group implements shard.Cluster.
func (c *Cluster) Group(index int) shard.Group { return &c.groups[index] }

// Shard returns the data group with an ID, hosted or not.
func (c *Cluster) Shard(id int) shard.Group { return c.Group(Index(id)) }

// Open registers the engine of a new replica, before its first entry, and returns its state machine.
func (c *Cluster) Open(id int, e *commands.Engine) raftfsm.Machine {
	if id > c.Map().Groups {
		c.SetPlaced(id)
	}
	g, r := &c.groups[Index(id)], &replica{engine: e}
	e.Observe(func(done *commands.Effects) { g.applied(r, done) })
	if !c.cfg.StaleReads {
		e.OnOverdue(func(ctx context.Context, logTime int64) error { return g.advance(ctx, r, logTime) })
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	e.Listen(core.EventClass(c.events.Load()))
	g.replica.Store(r)
	if c.raft.Load() == nil {
		g.source.Store(r)
	}
	return timedMachine{Machine{e}, stall.NewTimer(func(n stall.Notice) { c.announceStall(id, n) })}
}

// Drop forgets the engine of a replica that has closed.
func (c *Cluster) Drop(id int) {
	g := &c.groups[Index(id)]
	g.mu.Lock()
	defer g.mu.Unlock()
	g.replica.Store(nil)
	g.detach()
}

// Listen enables keyspace events in all present and future replicas.
func (c *Cluster) Listen(classes core.EventClass) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.events.Store(uint32(classes))
	for i := range c.groups {
		if r := c.groups[i].replica.Load(); r != nil {
			r.engine.Listen(classes)
		}
	}
}

// LimitHistory lowers the bytes of messages that each replica keeps, to no less than burstBytes. If all
// of them together have more than total, each also drops its older messages down to share.
func (c *Cluster) LimitHistory(share, total int64) {
	c.historyBytes.Store(min(max(share, burstBytes), emittedBytes))
	if c.HistoryBytes() <= total {
		return
	}
	for i := range c.groups {
		if r := c.groups[i].replica.Load(); r != nil {
			r.history.expire(minHistoryAge, int(share))
		}
	}
}

// HistoryBytes returns the size of all replicas' histories.
func (c *Cluster) HistoryBytes() (total int64) {
	for i := range c.groups {
		if r := c.groups[i].replica.Load(); r != nil {
			total += int64(r.history.size())
		}
	}
	return total
}

// Replica is this node's copy of a data group. Keeping it keeps the data in memory after the
// replica has moved.
type Replica struct {
	ID     int
	Raft   *raftfsm.Group
	Engine *commands.Engine
}

// Replica returns the local replica of a data group, unless it is still catching up.
func (c *Cluster) Replica(id int) (Replica, bool) {
	if id < First || id > len(c.groups) {
		return Replica{}, false
	}
	r, log := c.groups[Index(id)].local()
	if r == nil {
		return Replica{}, false
	}
	return Replica{id, log, r.engine}, true
}

// Hosted yields what Replica returns, in order of ID.
func (c *Cluster) Hosted() iter.Seq[Replica] {
	return func(yield func(Replica) bool) {
		for id := First; id <= c.Map().Groups; id++ {
			if r, ok := c.Replica(id); ok && !yield(r) {
				return
			}
		}
	}
}

// Led yields the replicas that lead their group.
func (c *Cluster) Led() iter.Seq[Replica] {
	return func(yield func(Replica) bool) {
		c.Hosted()(func(r Replica) bool { return !r.Raft.Leads() || yield(r) })
	}
}
