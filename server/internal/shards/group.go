package shards

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/internal/longlock"
	"coordd/internal/submit"
	"coordd/internal/wait"
	"coordd/raftfsm"
)

// retryPause separates attempts while a replica opens or closes.
const retryPause = 2 * time.Millisecond

// group implements shard.Group.
type group struct {
	*submit.Holder // of routedLog

	cluster *Cluster
	id      int

	replica atomic.Pointer[replica] // nil unless one is open
	source  atomic.Pointer[replica] // the replica while it supplies the effects; changed under mu
	clock   atomic.Int64            // log time (ms) at cluster.started, as of the leader's last answer
	wanted  atomic.Int32            // holders of WantTouched

	views, tryViews *viewSender
	marks           batcher[struct{}, mark]

	mu        longlock.Mutex // guards all below; held while effects are delivered
	delivered uint64         // the log index up to which the node has received effects
	touching  bool           // streamed effects must include Touched
	repoll    func()         // abandons the current poll; may be nil
	gapSince  time.Time      // see awaitsReplica
}

type replica struct {
	engine  *commands.Engine
	history history
}

func (g *group) route() *raftfsm.Route { return g.cluster.raft.Load().Route(uint32(g.id)) }

// local returns the replica and its log if they can serve reads, or else nil.
func (g *group) local() (*replica, *raftfsm.Group) {
	r, raft := g.replica.Load(), g.cluster.raft.Load()
	if r != nil && raft != nil {
		if log := raft.Group(uint32(g.id)); log != nil && g.replica.Load() == r {
			return r, log
		}
	}
	return nil, nil
}

// routedLog is a group's log, wherever its leader is.
type routedLog struct{ *group }

func (g routedLog) Submit(ctx context.Context, cmds [][]byte, options submit.Options) submit.Future {
	future := g.route().Submit(ctx, cmds, options)
	if !options.Early {
		return future
	}
	return submit.Func(func() ([][]byte, error) { return g.awaitEarly(ctx, cmds, future) })
}

func (g *group) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return g.Submit(ctx, cmds, submit.Options{}).Wait()
}

func (g *group) Engine() *commands.Engine {
	if r := g.source.Load(); r != nil {
		return r.engine
	}
	return nil
}

func (g *group) Loaded() bool {
	_, log := g.local()
	return log != nil && log.Loaded() && g.cluster.cfg.MayReadStale(g.id)
}

func (g *group) Now() int64 {
	if _, log := g.local(); log != nil {
		return log.Now()
	}
	if base := g.clock.Load(); base != 0 {
		return base + time.Since(g.cluster.started).Milliseconds()
	}
	return time.Now().UnixMilli()
}

func (g *group) WantTouched() (release func()) {
	g.wanted.Add(1)
	return sync.OnceFunc(func() { g.wanted.Add(-1) })
}

func (g *group) Read(ctx context.Context) (int64, error) {
	if g.cluster.cfg.StaleReads && g.cluster.cfg.MayReadStale(g.id) {
		if r, log := g.local(); r != nil && g.source.Load() == r {
			if now, err := log.Read(ctx); err == nil {
				return now, nil
			}
		}
	}
	return g.ReadIndex(ctx)
}

func (g *group) ReadIndex(ctx context.Context) (int64, error) {
	now, err := g.catchUp(ctx)
	if err != nil {
		return 0, err
	}
	return now, g.cluster.cfg.AfterRead(ctx, g.id)
}

// catchUp receives the effects of all acknowledged writes, from the replica if possible.
func (g *group) catchUp(ctx context.Context) (int64, error) {
	for {
		r, now, err := g.readLocally(ctx)
		if err != nil || r != nil && (g.source.Load() == r || g.adopt(r)) {
			return now, err
		}
		m, err := g.marks.do(ctx, struct{}{}, 0)
		if err != nil || m.reached {
			return m.now, err
		}
		if !wait.Sleep(ctx, retryPause) {
			return 0, raftfsm.ErrUnavailable
		}
	}
}

// readLocally brings the local replica up to date. It returns nil if there is none, or if
// it moved away meanwhile.
func (g *group) readLocally(ctx context.Context) (r *replica, now int64, err error) {
	r, log := g.local()
	if r == nil {
		return nil, 0, nil
	}
	now, err = g.cluster.readIndex(ctx, log)
	if err != nil && ctx.Err() == nil {
		if _, current := g.local(); current != log {
			return nil, 0, nil
		}
	}
	return r, now, err
}

// readIndex brings a replica up to date. Deadlines are left to the reads that depend on them. But on a node
// with stale reads those never wait for the log, so there it waits for all.
func (c *Cluster) readIndex(ctx context.Context, log *raftfsm.Group) (now int64, err error) {
	if c.cfg.StaleReads {
		return log.ReadIndex(ctx)
	}
	return log.CatchUp(ctx)
}

// advance implements commands.Engine.OnOverdue for a replica. It fails once that has moved.
func (g *group) advance(ctx context.Context, r *replica, logTime int64) error {
	current, log := g.local()
	if current != r {
		return raftfsm.ErrUnavailable
	}
	return log.Advance(ctx, logTime)
}
