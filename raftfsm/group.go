package raftfsm

import (
	"context"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/compaction"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/leadership"
	"coordd/raftfsm/internal/logtime"
	"coordd/raftfsm/internal/membership"
	"coordd/raftfsm/internal/proposal"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/route"
	"coordd/raftfsm/internal/storage"
)

// Group is this node's replica of one Raft group. It is safe for concurrent use.
type Group struct {
	ID uint32

	replica    *replica.Replica
	local      *route.Local // the replica with its read and write paths
	routes     *route.Table
	route      *Route
	time       *logtime.Keeper
	snapshots  *compaction.Snapshotter
	leadership *leadership.Group
	balancer   *leadership.Balancer
	reconciler *membership.Reconciler
	pruner     *membership.Pruner
	staleReads bool
}

// openGroup constructs a group's components and opens its replica.
func (n *Node) openGroup(id uint32, file storage.NodeFile) (*Group, error) {
	g := &Group{ID: id, routes: n.routes, route: n.Route(id), staleReads: n.cfg.Reads == ReadStale}
	var machine Machine = n.registry.Registry
	if id != MetaGroup {
		machine = n.cfg.NewMachine(id, file.Groups)
	}
	sender := n.routes.Sender(id)
	r := n.env.New(id, machine, fsm.Hooks{
		Deliver: func(origin string, start, first uint64, replies [][]byte) {
			g.local.Writes.Deliver(origin, start, first, replies)
		},
		Applied: g.applied, Restored: sender.Restored,
	})
	g.replica = r
	g.time = logtime.NewKeeper(r, logtime.Config{
		Surveys: n.monitor, NextVersion: n.versions.Next, Skipped: n.registry.Skipped, StaleReads: g.staleReads,
	})
	g.snapshots = compaction.NewSnapshotter(r, compaction.Limits{
		Entries: n.cfg.SnapshotEntries, Bytes: n.cfg.SnapshotBytes, ApplyTime: n.cfg.SnapshotApplyTime,
		ScaleEntries: n.cfg.ScaleSnapshotEntries, ScaleBytes: n.cfg.ScaleSnapshotBytes,
	}, n.disk)
	g.leadership = &leadership.Group{Replica: r, Registry: n.registry.Registry, Progress: n.monitor.Progress, Peers: n.peers}
	g.balancer = leadership.NewBalancer(g.leadership, &n.monitor.Inbound, func() bool { return n.Groups() > 1 && !n.routes.Placed() })
	g.reconciler = &membership.Reconciler{View: n.view, Replica: r, Leadership: g.leadership}
	g.local = &route.Local{
		Replica: r, Reads: n.confirmer.NewReader(r, g.time.TickWhile),
		Writes: proposal.NewLeader(r, sender, proposal.LeaderConfig{Prepare: g.startTerm, OnServe: g.time.Reschedule.Notify, Placed: n.routes.Placed}),
		Handler: func(name string) route.Handler {
			if call := n.cfg.GroupCalls[name]; call != nil {
				return func(ctx context.Context, from string, body []byte) ([]byte, error) { return call(ctx, g, from, body) }
			}
			return nil
		},
	}
	g.pruner = &membership.Pruner{View: n.view, Replica: r, Writes: g.local.Writes}
	return g, r.Open(file, func(found storage.State) error { return n.checkFiles(id, found) })
}

// run starts the group's goroutines, which end with the replica.
func (g *Group) run() {
	g.replica.Start()
	g.time.Start()
	for _, task := range []func(){g.followRaft, g.maintain, g.snapshots.Run, g.local.Writes.AnnounceCommits} {
		g.replica.Go(task)
	}
}

// followRaft keeps the components in step with raft's role and leader.
func (g *Group) followRaft() {
	r, elections := g.replica, leadership.Elections{Group: g.leadership}
	defer g.local.Writes.StepDown()
	r.Env.Activity.Poll(r.Context, cluster.PollInterval, r.Changed, func() bool {
		g.routes.UpdateStandby(g.local)
		if elections.Update(); !g.local.Writes.Update() {
			g.routes.Follow(g.ID)
		}
		g.routes.Maintain(g.ID)
		return true
	})
}

// maintain does a leader's periodic work on membership and leadership.
func (g *Group) maintain() {
	wait.EveryTick(g.replica.Context, cluster.MembershipInterval, func() {
		if g.replica.ServingTerm() == 0 {
			g.balancer.YieldIfReplaying()
		} else if g.balancer.YieldIfUnreachable(); g.reconciler.Step() {
			g.balancer.Spread()
			g.pruner.Step()
		}
	})
}

// startTerm prepares a new leader for serving.
func (g *Group) startTerm(term uint64) error {
	if g.replica.Transport.Backlogged() {
		g.leadership.YieldToReadyVoter()
	}
	g.replica.Transport.AllowCommits(term)
	return g.time.StartTerm()
}

// applied runs on raft's goroutine after each batch of entries.
func (g *Group) applied(onlyTicks bool) {
	if g.replica.ServingTerm() != 0 {
		g.time.Reschedule.Notify()
		g.local.Writes.Applied()
	}
	g.snapshots.Applied()
	if !onlyTicks { // a node whose clients merely hold leases is idle
		g.replica.Env.Activity.Notify()
	}
}

// Propose sends commands to the group's leader, and returns their replies once they are committed
// and applied. Each is applied exactly once, also across leader changes. If ctx ends first, the
// error is ErrUnavailable or ErrUnknownOutcome. The bytes of cmds must not be changed afterwards.
func (g *Group) Propose(ctx context.Context, cmds [][]byte) ([][]byte, error) {
	return g.route.Propose(ctx, cmds)
}

// Read is ReadIndex, except that it returns at once with ReadStale if the group is Loaded.
func (g *Group) Read(ctx context.Context) (now int64, err error) {
	if g.staleReads && g.Loaded() && !g.replica.Closed() {
		return g.Now(), nil
	}
	return g.ReadIndex(ctx)
}

// Loaded reports whether the replica has caught up since it was opened, so that its state is at worst old.
func (g *Group) Loaded() bool { return g.replica.Loaded() }

// ReadIndex is CatchUp, followed by Advance to the time that it returns.
func (g *Group) ReadIndex(ctx context.Context) (now int64, err error) {
	if now, err = g.CatchUp(ctx); err != nil {
		return 0, err
	}
	return now, g.Advance(ctx, now)
}

// CatchUp returns when this node's machine has applied all that was acknowledged before. now is the leader's
// log time in ms. It writes nothing. Without a leader it waits until ctx ends, and returns ErrUnavailable.
func (g *Group) CatchUp(ctx context.Context) (now int64, err error) {
	return g.local.Reads.ReadIndex(ctx)
}

// Advance takes a time from CatchUp. If the machine has a deadline up to then, the leader commits an entry,
// and Advance returns when this node has applied it. It fails like CatchUp.
func (g *Group) Advance(ctx context.Context, now int64) error {
	return g.local.Reads.Advance(ctx, now)
}

// Busy reports whether only a slow command keeps reads waiting: the leader confirms a read before ctx
// ends, and this replica has its entries, but is still applying a recent one.
func (g *Group) Busy(ctx context.Context) bool { return g.local.Reads.Busy(ctx) }

// Now returns this node's estimate of log time in ms. WallTime gives the time of day.
func (g *Group) Now() int64 { return g.replica.Clock.Now() + g.replica.Skipped() }

// WallTime returns the time of day by which the group interprets absolute deadlines.
func (g *Group) WallTime() time.Time { return g.time.WallTime() }

// Snapshot takes a snapshot of the group on this node and truncates its log. It
// returns when the snapshot is on disk; writes go on meanwhile.
func (g *Group) Snapshot() error { return g.snapshots.Take() }

// Checkpoint makes all nodes hash their whole state at one index; Status shows
// the result on each. Only the group's leader can do it.
func (g *Group) Checkpoint() error {
	return g.replica.Commit(entry.Checkpoint, g.replica.Clock.Now(), 0)
}

// LimitLogCache lowers the bytes of recent entries that the group keeps in memory, from the
// next append on. Older entries are read from disk. 0 restores the default.
func (g *Group) LimitLogCache(bytes int64) { g.replica.Log.LimitCache(bytes) }
