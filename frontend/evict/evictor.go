package evict

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	evictstate "coordd/commands/state/evict"
	"coordd/internal/wait"
	"coordd/resp"
	"coordd/store"
)

// Config connects an Evictor to its node. Every field but PoolPrefixes is required.
type Config struct {
	Table          *commands.Table
	RequestTimeout time.Duration
	// Placed reports whether nodes may host different groups.
	Placed func() bool
	// PeerLagging reports whether a node with other groups is Lagging.
	PeerLagging func() bool
	// PoolPrefixes, if set, returns key prefixes whose sets and sorted sets in database 0 are not evicted.
	PoolPrefixes func() []string
	// SyncSettings tries to bring the settings up to date.
	SyncSettings func(context.Context)
	// View runs a read in the group of a key, wherever it is hosted.
	View func(key string, args []string) resp.Reply
	// Applied is signalled when a group has applied an entry.
	Applied <-chan struct{}
	// Broadcast passes a message to Receive on the other nodes. It must not block, and may
	// lose messages.
	Broadcast    func(message []byte)
	ScriptSource ScriptSource
}

// ScriptSource returns the source of a stored script or of a function's library.
type ScriptSource = evictstate.ScriptSource

const (
	roundInterval = 2 * time.Millisecond
	retryInterval = 100 * time.Millisecond
	// maxThrottle is short because a delayed batch may also renew a lease.
	maxThrottle = 500 * time.Millisecond
	// maxStall is how long a backlog may last without any eviction before writes are refused.
	maxStall = 10 * time.Second
	// backlogShare is the part of maxmemory from which an excess is a backlog.
	backlogShare = 16
)

// Evictor keeps a node's data within maxmemory. It is safe for concurrent use.
type Evictor struct {
	cfg      Config
	settings atomic.Pointer[Settings]
	changed  wait.Signal // signals new settings

	backlog atomic.Bool // far above the limit
	stuck   atomic.Bool // above the limit, and eviction cannot help

	reserveFull atomic.Bool
	growth      growth

	total totalSize
	pacer pacer

	mu      sync.Mutex // guards both
	groups  []*group
	dropped store.CacheStats // of former replicas

	// Used by Run only.
	evicted      uint64    // keys, as of the last round
	stalledSince time.Time // start of a backlog without evictions; zero if there is none

	reads   readBuffer
	scripts scriptCache
}

// New returns an Evictor with no replicas and the noeviction policy.
func New(cfg Config) *Evictor {
	e := &Evictor{cfg: cfg, changed: wait.NewSignal(), pacer: pacer{allocated: allocatedBytes}}
	e.total.last.Store(new(size))
	e.reads.ready = wait.NewSignal()
	e.settings.Store(&Settings{Policy: NoEviction})
	return e
}

// Configure puts settings into effect without blocking.
func (e *Evictor) Configure(s Settings) {
	e.mu.Lock()
	defer e.mu.Unlock()
	for _, g := range e.groups {
		e.track(g.Group, &s)
	}
	e.settings.Store(&s)
	e.stuck.Store(false)
	e.changed.Notify()
}

// Enabled reports whether an evicting policy is in effect.
func (e *Evictor) Enabled() bool { return e.settings.Load().Policy != NoEviction }

// excess returns the bytes above the limit, or 0 if eviction is off.
func (e *Evictor) excess(s *Settings) int64 {
	if s.MaxMemory == 0 || s.Policy == NoEviction {
		return 0
	}
	return max(0, e.Used()-s.MaxMemory)
}

// Full reports whether growing writes must be refused, because the data is above the limit
// and nothing can be evicted.
func (e *Evictor) Full() bool { return e.stuck.Load() && e.excess(e.settings.Load()) > 0 }

// Stuck reports whether eviction has found nothing to evict. Only then does Full measure the
// data, which waits for the engines.
func (e *Evictor) Stuck() bool { return e.stuck.Load() }

// Lagging reports whether writers are outpacing eviction on this node.
func (e *Evictor) Lagging() bool { return e.backlog.Load() && !e.stuck.Load() }

// Behind reports whether this node or another is Lagging.
func (e *Evictor) Behind() bool { return e.Lagging() || e.cfg.PeerLagging() }

// Throttle delays a writer briefly while Behind holds.
func (e *Evictor) Throttle() { waitWhile(e.Behind) }

// Settle measures the data, and waits briefly for eviction to meet a new limit or policy.
func (e *Evictor) Settle() {
	e.Refresh()
	waitWhile(func() bool { return !e.stuck.Load() && e.excess(e.settings.Load()) > 0 })
}

func waitWhile(condition func() bool) {
	for began := time.Now(); condition() && time.Since(began) < maxThrottle; {
		time.Sleep(roundInterval)
	}
}

// Run evicts keys until ctx ends.
func (e *Evictor) Run(ctx context.Context) {
	for {
		began := time.Now()
		again, err := e.round(ctx)
		pause := roundInterval
		switch {
		case err != nil:
			pause = retryInterval
		case e.stuck.Load(): // each round scans all keys and finds no victim
			pause += min(9*time.Since(began), time.Second)
		}
		if !wait.Sleep(ctx, pause) {
			return
		}
		if again {
			continue
		}
		applied := e.cfg.Applied
		if s := e.settings.Load(); s.Policy == NoEviction && s.MaxMemory == 0 {
			applied = nil
		}
		select {
		case <-ctx.Done():
		case <-e.changed:
		case <-applied:
		}
	}
}

// round updates backlog and stuck, and evicts one batch. It reports whether another round
// is needed even if nothing is applied.
func (e *Evictor) round(ctx context.Context) (again bool, err error) {
	s, evicted := e.settings.Load(), e.Stats().Evicted
	excess := e.excess(s)
	e.backlog.Store(excess > s.MaxMemory/backlogShare)
	if !e.backlog.Load() || evicted != e.evicted {
		e.evicted, e.stalledSince = evicted, time.Time{}
	}
	if excess == 0 {
		e.stuck.Store(false)
		e.checkReserve(s)
		return false, nil
	}
	if !e.anyEvictable(s) {
		// The verdict is void if keys were evicted, or the settings changed, meanwhile.
		e.stuck.Store(e.Stats().Evicted == evicted && e.settings.Load() == s)
		e.checkReserve(s)
		e.stalledSince = time.Time{}
		return !e.stuck.Load(), nil
	}
	if e.stalledSince.IsZero() {
		e.stalledSince = time.Now()
	}
	e.stuck.Store(time.Since(e.stalledSince) > maxStall)
	e.checkReserve(s)
	groups := slices.DeleteFunc(e.hosted(), func(g *group) bool { return !g.Log.HasLeader() || g.defersEviction() })
	if !slices.ContainsFunc(groups, e.proposes) {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, e.cfg.RequestTimeout)
	defer cancel()
	return true, e.evictBatch(ctx, groups)
}

// defersEviction reports whether the group would keep a request for later, and so still have the excess.
func (g *group) defersEviction() (defers bool) {
	g.Engine.Inspect(0, func(tx *store.Tx) { defers = tx.ExpiryStop().Active() })
	return defers
}

// proposes reports whether this node evicts from a group. With placement the leader may hold
// less data than this node, and so see no need to.
func (e *Evictor) proposes(g *group) bool { return e.cfg.Placed() || g.Log.Leads() }

// evictBatch chooses victims in all the groups, so that a group of hot keys may grow at the
// expense of others.
func (e *Evictor) evictBatch(ctx context.Context, groups []*group) error {
	// A lagging node would act on old settings, or free the same excess twice.
	e.cfg.SyncSettings(ctx)
	rounds := make([]uint64, len(groups))
	err := eachGroup(groups, func(i int, g *group) error {
		_, err := g.Log.ReadIndex(ctx)
		g.Engine.Inspect(0, func(tx *store.Tx) { rounds[i] = evictstate.Round(tx) })
		return err
	})
	s := e.settings.Load()
	excess := e.excess(s)
	if err != nil || excess == 0 {
		return err
	}
	headroom := min(s.MaxMemory/256, 256<<10) // spreads the cost of an entry over many writes
	victims := e.newSample(groups, s).chooseVictims(excess + headroom)
	return eachGroup(groups, func(i int, g *group) (err error) {
		if cmd := encodeEviction(victims, g, rounds[i], s.volatileOnly()); cmd != nil && e.proposes(g) && e.settings.Load() == s {
			_, err = g.Log.Propose(ctx, [][]byte{cmd})
		}
		return err
	})
}

// eachGroup calls f for the groups concurrently.
func eachGroup(groups []*group, f func(i int, g *group) error) error {
	var calls sync.WaitGroup
	errs := make([]error, len(groups))
	for i, g := range groups {
		calls.Go(func() { errs[i] = f(i, g) })
	}
	calls.Wait()
	return errors.Join(errs...)
}
