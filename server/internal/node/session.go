package node

import (
	"context"
	"time"

	"coordd/commands/core"
	"coordd/frontend/acl"
	"coordd/frontend/crossgroup"
	"coordd/frontend/lease"
	"coordd/frontend/session"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

func (n *Node) sessionNode() session.Node {
	return session.Node{
		Table: n.table, Clients: n.clients, Pauses: n.pauses, Runaways: n.runaways,

		Cluster: n.raft.Cluster, Replication: &sessionReplication{n.raft}, Quorum: n.raft, Topology: n.topology,
		Users: &sessionAccess{n.users, n}, Memory: sessionMemory{n},

		Transactions: &sessionCoordinator{n.transactions, n}, Evictor: n.evictor, PubSub: n.hub, Tracker: n.tracker,
		Waiters: n.blocker, Scripts: n.keyspace, Leases: lease.Router{Cluster: n.raft.Cluster}, Changes: n.changes,
		Observer: guardedRecorder{n.observed, n.shared}, Log: n.log,

		Redirects: n.settings.Redirect != "no", Unavailable: raftfsm.ErrUnavailable, RequestTimeout: n.settings.RequestTimeout, MaxCommand: maxCommand,
		StaleReads: n.settings.Reads == "stale",
		Ports:      &n.settings, Stopped: n.running.Done(),
	}
}

// sessionReplication implements session.Replication.
type sessionReplication struct {
	raft *shards.Raft
}

func (r *sessionReplication) HasLeader(group int) bool { return r.raft.HasLeader(shards.ID(group)) }

func (r *sessionReplication) CommittedFeatureVersion() int { return r.raft.CommittedFeatureVersion() }

func (r *sessionReplication) RequireFeatureVersion(v int) error { return r.raft.RequireVersion(v) }

func (*sessionReplication) Looping(ctx context.Context) context.Context { return raftfsm.Looping(ctx) }
func (*sessionReplication) Readers(ctx context.Context, n int) context.Context {
	return raftfsm.Readers(ctx, n)
}

func (*sessionReplication) MaxLag(ctx context.Context, lag time.Duration) context.Context {
	return raftfsm.MaxLag(ctx, lag)
}

// sessionAccess implements session.Access.
type sessionAccess struct {
	*acl.Users
	n *Node
}

func (a *sessionAccess) Protected() bool { return a.n.protected() }

func (a *sessionAccess) Confirm(ctx context.Context, group int) error {
	return a.n.shared.Confirm(ctx, shards.ID(group))
}

// sessionMemory implements session.Memory.
type sessionMemory struct{ n *Node }

func (m sessionMemory) Budget() int { return m.n.budget.Bytes() }

func (m sessionMemory) Refresh() { m.n.evictor.Refresh() }

func (m sessionMemory) Full(group int) bool {
	if group < 0 {
		return m.n.pressure.Full()
	}
	return m.n.pressure.GroupFull(shards.ID(group))
}

func (m sessionMemory) Shortage(group int) core.Shortage {
	return m.n.pressure.Shortage(shards.ID(group))
}

// sessionCoordinator implements session.Coordinator.
type sessionCoordinator struct {
	*crossgroup.Coordinator
	n *Node
}

func (c *sessionCoordinator) PipelineOrder() bool { return c.n.pipelineOrder.Load() }
