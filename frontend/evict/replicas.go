package evict

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"coordd/commands"
	"coordd/store"
	"coordd/store/keyuse"
)

// Log is the Raft log of a local replica.
type Log interface {
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	ReadIndex(ctx context.Context) (nowMillis int64, err error)
	Now() int64
	// Serves is false while the replica catches up or is about to be deleted.
	Serves() bool
	HasLeader() bool
	Leads() bool
}

// Group is a data group's log and this node's replica.
type Group struct {
	Index  int // from 0
	Log    Log
	Engine *commands.Engine
}

type group struct {
	Group
	mu      sync.Mutex // guards meter; taken before the engine's lock
	meter   store.Meter
	size    atomic.Pointer[size] // nil until the first measurement
	awaited atomic.Bool          // a call of eachIdle is running
}

func (g *group) withMeter(f func(*store.Meter, *store.Tx)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Engine.Inspect(g.Log.Now(), func(tx *store.Tx) { f(&g.meter, tx) })
}

// Add registers a replica that has opened.
func (e *Evictor) Add(g Group) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.track(g, e.settings.Load())
	e.groups = append(e.groups, &group{Group: g})
}

// Drop forgets a replica that has closed, but keeps its counters.
func (e *Evictor) Drop(index int) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if i := slices.IndexFunc(e.groups, func(g *group) bool { return g.Index == index }); i >= 0 {
		addStats(&e.dropped, e.groups[i])
		e.groups = slices.Delete(e.groups, i, i+1)
	}
	e.changed.Notify()
}

func (e *Evictor) track(g Group, s *Settings) {
	t := s.tracking()
	if s.Policy != NoEviction {
		t.OnRead = func(a keyuse.Access) { e.reads.add(g.Index, a) }
	}
	g.Engine.Track(t)
}

// hosted returns the replicas that serve, in a slice of the caller's own.
func (e *Evictor) hosted() []*group {
	e.mu.Lock()
	defer e.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(e.groups), func(g *group) bool { return !g.Log.Serves() })
}

// Stats returns the counters of all present and former replicas together.
func (e *Evictor) Stats() store.CacheStats {
	e.mu.Lock()
	defer e.mu.Unlock()
	sum := e.dropped
	for _, g := range e.groups {
		addStats(&sum, g)
	}
	return sum
}

func addStats(sum *store.CacheStats, g *group) {
	s := g.Engine.CacheStats()
	sum.Hits += s.Hits
	sum.Misses += s.Misses
	sum.Evicted += s.Evicted
}
