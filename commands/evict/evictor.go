package evict

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/store"
)

// Log is a group's Raft log, as in package session.
type Log interface {
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	ReadIndex(ctx context.Context) (nowMillis int64, err error)
	Now() int64
	Leads() bool
}

// Group is a data group's log and this node's replica.
type Group struct {
	Log    Log
	Engine *commands.Engine
}

// Config connects an Evictor to its node. Every field is required.
type Config struct {
	Groups         []Group
	Table          *commands.Table
	RequestTimeout time.Duration
	FeatureVersion func() int
	// Applied is signalled when a group has applied an entry.
	Applied <-chan struct{}
	// Broadcast passes a message to Receive on the other nodes. It must not block, and may
	// lose messages.
	Broadcast func(message []byte)
	// ScriptSource returns the source of a stored script or of a function's library.
	ScriptSource func(tx *store.Tx, name string, function bool) (source string, ok bool)
}

const (
	roundInterval = 2 * time.Millisecond
	retryInterval = 100 * time.Millisecond
	// maxThrottle is short because a delayed batch may also renew a lease.
	maxThrottle = 500 * time.Millisecond
	// maxStall is how long a backlog may last without any eviction before writes are refused.
	maxStall = 10 * time.Second
)

// Evictor keeps a node's data within maxmemory. It is safe for concurrent use.
type Evictor struct {
	cfg      Config
	groups   []*group
	settings atomic.Pointer[Settings]
	changed  chan struct{} // signals new settings
	upgraded atomic.Bool   // the cluster is known to be at feature version 2

	backlog atomic.Bool // far above the limit
	stuck   atomic.Bool // above the limit, and eviction cannot help

	lastUsed atomic.Int64

	// Used by Run only.
	evicted      uint64    // keys, as of the last round
	stalledSince time.Time // start of a backlog without evictions; zero if there is none

	reads   readBuffer
	scripts scriptCache
}

type group struct {
	Group
	mu    sync.Mutex // guards meter; taken before the engine's lock
	meter store.Meter
}

func (g *group) withMeter(f func(*store.Meter, *store.Tx)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.Engine.Inspect(g.Log.Now(), func(tx *store.Tx) { f(&g.meter, tx) })
}

// New returns an Evictor with the noeviction policy.
func New(cfg Config) *Evictor {
	e := &Evictor{cfg: cfg, changed: make(chan struct{}, 1)}
	e.reads.ready = make(chan struct{}, 1)
	for _, g := range cfg.Groups {
		e.groups = append(e.groups, &group{Group: g})
	}
	e.settings.Store(&Settings{Policy: NoEviction})
	return e
}

// Configure puts settings into effect without blocking. Calls must not overlap.
func (e *Evictor) Configure(s Settings) {
	for i, g := range e.groups {
		t := s.tracking()
		if s.Policy != NoEviction {
			t.OnRead = func(a store.Access) { e.reads.add(i, a) }
		}
		g.Engine.Track(t)
	}
	e.settings.Store(&s)
	e.stuck.Store(false)
	signal(e.changed)
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// Enabled reports whether an evicting policy is in effect.
func (e *Evictor) Enabled() bool { return e.settings.Load().Policy != NoEviction && e.supported() }

func (e *Evictor) supported() bool {
	if !e.upgraded.Load() && e.cfg.FeatureVersion() >= store.FeatureV2 {
		e.upgraded.Store(true)
	}
	return e.upgraded.Load()
}

// Used returns the estimated size of the data in bytes.
func (e *Evictor) Used() (total int64) {
	for _, g := range e.groups {
		var bytes int64
		for complete := false; !complete; {
			g.withMeter(func(m *store.Meter, tx *store.Tx) { bytes, complete = m.Measure(tx) })
		}
		total += bytes
	}
	e.lastUsed.Store(total)
	return total
}

// LastUsed returns the latest result of Used without taking a lock. Run keeps it current
// while there is a limit and an evicting policy.
func (e *Evictor) LastUsed() int64 { return e.lastUsed.Load() }

// excess returns the bytes above the limit, or 0 if eviction is off.
func (e *Evictor) excess(s *Settings) int64 {
	if s.MaxMemory == 0 || s.Policy == NoEviction || !e.supported() {
		return 0
	}
	return max(0, e.Used()-s.MaxMemory)
}

// Full reports whether growing writes must be refused, because the data is above the limit
// and nothing can be evicted.
func (e *Evictor) Full() bool { return e.stuck.Load() && e.excess(e.settings.Load()) > 0 }

// Behind reports whether writers are outpacing eviction.
func (e *Evictor) Behind() bool { return e.backlog.Load() && !e.stuck.Load() }

// Throttle delays a writer briefly while Behind holds.
func (e *Evictor) Throttle() { waitWhile(e.Behind) }

// Settle waits briefly for eviction to meet a new limit or policy.
func (e *Evictor) Settle() {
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
		if !sleep(ctx, pause) {
			return
		}
		if again {
			continue
		}
		applied := e.cfg.Applied
		if e.settings.Load().Policy == NoEviction {
			applied = nil
		}
		select {
		case <-ctx.Done():
		case <-e.changed:
		case <-applied:
		}
	}
}

// sleep returns false if ctx ended first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}

// round updates backlog and stuck, and evicts one batch. It reports whether another round
// is needed even if nothing is applied.
func (e *Evictor) round(ctx context.Context) (again bool, err error) {
	s, evicted := e.settings.Load(), e.Stats().Evicted
	excess := e.excess(s)
	e.backlog.Store(excess > s.MaxMemory/16)
	if !e.backlog.Load() || evicted != e.evicted {
		e.evicted, e.stalledSince = evicted, time.Time{}
	}
	if excess == 0 {
		e.stuck.Store(false)
		return false, nil
	}
	if !e.anyEvictable(s) {
		// The verdict is void if keys were evicted, or the settings changed, meanwhile.
		e.stuck.Store(e.Stats().Evicted == evicted && e.settings.Load() == s)
		e.stalledSince = time.Time{}
		return !e.stuck.Load(), nil
	}
	if e.stalledSince.IsZero() {
		e.stalledSince = time.Now()
	}
	e.stuck.Store(time.Since(e.stalledSince) > maxStall)
	if !slices.ContainsFunc(e.groups, func(g *group) bool { return g.Log.Leads() }) {
		return true, nil
	}
	ctx, cancel := context.WithTimeout(ctx, e.cfg.RequestTimeout)
	defer cancel()
	return true, e.evictBatch(ctx)
}

// evictBatch chooses victims in all groups, so that a group of hot keys may grow at the
// expense of others, and proposes those in the groups that this node leads.
func (e *Evictor) evictBatch(ctx context.Context) error {
	// A lagging replica would act on old settings, or free the same excess twice.
	if err := e.eachGroup(func(_ int, log Log) error { _, err := log.ReadIndex(ctx); return err }); err != nil {
		return err
	}
	s := e.settings.Load()
	excess := e.excess(s)
	if excess == 0 {
		return nil
	}
	headroom := min(s.MaxMemory/256, 256<<10) // spreads the cost of an entry over many writes
	cmds := encodeEvictions(e.chooseVictims(s, excess+headroom), len(e.groups), s.volatileOnly())
	return e.eachGroup(func(group int, log Log) (err error) {
		if len(cmds[group]) > 0 && log.Leads() && e.settings.Load() == s {
			_, err = log.Propose(ctx, cmds[group])
		}
		return err
	})
}

// eachGroup calls f for all groups concurrently.
func (e *Evictor) eachGroup(f func(group int, log Log) error) error {
	var calls sync.WaitGroup
	errs := make([]error, len(e.groups))
	for i, g := range e.groups {
		calls.Go(func() { errs[i] = f(i, g.Log) })
	}
	calls.Wait()
	return errors.Join(errs...)
}

// Stats returns the counters of all groups together.
func (e *Evictor) Stats() (sum store.CacheStats) {
	for _, g := range e.groups {
		s := g.Engine.CacheStats()
		sum.Hits += s.Hits
		sum.Misses += s.Misses
		sum.Evicted += s.Evicted
	}
	return sum
}
