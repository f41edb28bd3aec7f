package raftfsm

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/membership"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/rpc"
)

// ID returns the node's ID: 40 hexadecimal digits, kept in its data directory.
func (n *Node) ID() string { return n.self.ID }

// Start returns how often the node has been started, including this time.
func (n *Node) Start() uint64 { return n.starts }

// Cluster returns the ID of the node's cluster.
func (n *Node) Cluster() string { return n.dir.File().Cluster }

// Group returns this node's replica of a group, or nil if it has none. With a placement, a
// replica appears once it has caught up, and its reads fail with ErrUnavailable once it has
// moved elsewhere. Every node hosts the meta group.
func (n *Node) Group(id uint32) *Group {
	if g := n.host.get(id); g != nil && !g.replica.Standby.Load() {
		return g
	}
	return nil
}

// Route returns the route to a group, or nil if this node knows of no such group.
func (n *Node) Route(id uint32) *Route { return n.routes.Route(id) }

// Groups returns the number of data groups in the cluster. It never decreases.
func (n *Node) Groups() int { return n.routes.DataGroups() }

// InitialGroups returns the number of data groups that the cluster was bootstrapped with.
func (n *Node) InitialGroups() int { return n.dir.File().Groups }

const readyPoll = 5 * time.Millisecond

// WaitReady waits until every group has a leader that this node can reach.
func (n *Node) WaitReady(ctx context.Context) error {
	if n.routes.Placed() { // the registry may have more groups
		if err := n.registry.Sync(ctx); err != nil {
			return err
		}
	}
	for !n.allReady() {
		if n.ctx.Err() != nil || !wait.Sleep(ctx, readyPoll) {
			return ErrUnavailable
		}
	}
	return nil
}

// AwaitUpgrade returns once the data of an old release has been raised to features.Oldest, which needs every
// member, or once this node has left. It does not wait in any other cluster. A node that has just joined knows after
// its first read of the meta group.
func (n *Node) AwaitUpgrade(ctx context.Context) error {
	for n.upgrade.Pending() && !wait.IsClosed(n.Left()) {
		if n.ctx.Err() != nil || !wait.Sleep(ctx, readyPoll) {
			return cmp.Or(n.failure(), ctx.Err(), ErrUnavailable)
		}
	}
	return nil
}

func (n *Node) allReady() bool {
	return !slices.ContainsFunc(n.routes.All(), func(r *Route) bool { return !r.Ready() })
}

// Disk returns the result of the latest check of free space. See Config.DiskReserve.
func (n *Node) Disk() DiskStatus { return n.disk.Status() }

// DescriptorShortage returns the cause while storage waits for a file descriptor, and otherwise nil.
func (n *Node) DescriptorShortage() error { return n.env.Descriptors.Shortage() }

// DirectoryLost returns what has happened to the data directory if it was deleted, moved or replaced while
// the node ran, and otherwise nil.
func (n *Node) DirectoryLost() error { return n.directory.Lost() }

// Members returns the nodes in this node's registry, ordered by ID.
func (n *Node) Members() []Member { return n.registry.Members() }

// Zone returns the Config.Zone of a node, or "".
func (n *Node) Zone(id string) string { return n.registry.Zone(id) }

// Silent returns how long another node has not answered this one. It is 0 for this node and for
// untracked ones, which without a placement are those that have no vote yet.
func (n *Node) Silent(id string) time.Duration { return n.monitor.Silent(id) }

// SilentFor returns the tracked nodes, registered or not, that have been silent for so long.
func (n *Node) SilentFor(d time.Duration) []string { return n.monitor.SilentFor(d) }

// ClockOffset returns how far this node's clock is ahead of the majority's, beyond what
// network delay can explain. ok is false unless a majority answered in the last second or two.
func (n *Node) ClockOffset() (offset time.Duration, ok bool) { return n.monitor.ClockOffset() }

// FastForward advances the time of all groups, including future ones, by ms. It is for tests.
// After ErrUnknownOutcome either all groups advance or none.
func (n *Node) FastForward(ctx context.Context, ms int64) error {
	if err := n.registry.Skip(ctx, ms); err != nil {
		return err
	}
	for _, r := range n.routes.All() {
		if n.routes.SkipTo(ctx, r.ID, n.registry.Skipped()) != nil {
			return ErrUnknownOutcome
		}
	}
	return nil
}

// QueryPeers sends a query to the handler of that name (Config.Queries) on all other nodes,
// except those for which skip, if not nil, is true. It needs no quorum. It returns one
// result per node asked, ordered by ID, once all have answered or ctx ends.
func (n *Node) QueryPeers(ctx context.Context, name string, request []byte, skip func(id string) bool) []QueryResult {
	nodes := slices.DeleteFunc(slices.Collect(maps.Values(n.routes.Nodes())), func(m Member) bool {
		return m.ID == n.self.ID || skip != nil && skip(m.ID)
	})
	return n.peers.Query(ctx, nodes, name, request)
}

// Broadcast sends a message to the other members, outside the log, without waiting. A slow
// or unreachable member misses it. The message must not be modified afterwards.
func (n *Node) Broadcast(message []byte) {
	n.broadcasts.Send(cluster.Without(n.Members(), n.self.ID), message)
}

// Broadcasts returns the messages of other members. Those not read promptly are dropped.
func (n *Node) Broadcasts() <-chan []byte { return n.broadcasts.Inbox }

// Meta returns an application value from this node's registry, which may lag. Call
// ReadIndex on the meta group first for the latest.
func (n *Node) Meta(name string) (string, bool) { return n.registry.Get(registry.MetaPrefix + name) }

// MetaList returns the application values whose names begin with prefix, by the rest of
// their names.
func (n *Node) MetaList(prefix string) map[string]string {
	return n.registry.List(registry.MetaPrefix + prefix)
}

// SwapMeta sets an application value if it equals old, and reports whether it did. ""
// stands for an absent value. Unless there is an error, this node's registry then reflects
// the outcome. It requires UTF-8 text.
func (n *Node) SwapMeta(ctx context.Context, name, old, value string) (bool, error) {
	return n.SwapMetaWith(ctx, name, old, value, nil)
}

// SwapMetaWith is SwapMeta, and atomically sets other values too if it succeeds.
// Config.OnMeta receives those first, ordered by name.
func (n *Node) SwapMetaWith(ctx context.Context, name, old, value string, others map[string]string) (bool, error) {
	return n.registry.SwapMeta(ctx, name, old, value, others)
}

// FeatureVersion returns the lowest feature version of this node's groups. Until a restarted
// replica has caught up, the version in its files counts, although that may not be committed.
func (n *Node) FeatureVersion() int {
	lowest, _ := n.versions.Expected()
	return lowest
}

// ClusterFeatureVersion returns the highest feature version of any group, by the same rule.
// Every node of the cluster supports it, even if some groups have not been raised yet.
func (n *Node) ClusterFeatureVersion() int {
	_, highest := n.versions.Expected()
	return highest
}

// CommittedFeatureVersion is the part of ClusterFeatureVersion that is certain, and so may be remembered or passed on.
func (n *Node) CommittedFeatureVersion() int { return n.versions.Committed() }

// NoteFeatureVersion tells the node of another node's CommittedFeatureVersion.
func (n *Node) NoteFeatureVersion(v int) { n.versions.Note(v) }

// SetMaxFeatureVersion changes Config.MaxFeatureVersion on the running node.
func (n *Node) SetMaxFeatureVersion(v int) { n.versions.Limit.Store(int64(v)) }

// RequireFeatureVersion returns nil if this node's groups have reached version v. Otherwise
// the error names the nodes that hold the cluster back, and reads well after the name of the
// feature. It is ErrUnavailable if a group has no leader to ask.
//
// One group is enough: it shows that every node supports the version, and the
// others follow once they have a leader. A group without one must not hold up the rest.
func (n *Node) RequireFeatureVersion(ctx context.Context, v int) error {
	return n.versions.Require(ctx, v)
}

// Placement returns a copy of the placement in this node's registry. Its maps are not nil.
// Route.Servers shows how far a group has come toward it.
func (n *Node) Placement() Placement { return n.registry.Placement().Copy() }

// SetPlacement replaces the placement if it equals old, and reports whether it did. It
// does not wait for replicas to move.
func (n *Node) SetPlacement(ctx context.Context, old, next Placement) (bool, error) {
	return membership.Placer{View: n.view}.Set(ctx, old, next)
}

// NotePlacement tells the node of a committed placement of so many data groups, so that it
// can route to them even if its own registry lags.
func (n *Node) NotePlacement(groups int) {
	if n.routes.Grow(groups); n.cfg.OnPlacement != nil {
		n.cfg.OnPlacement(groups)
	}
	n.routes.SetPlaced()
}

// Transfer has the leader of a group hand its leadership to a voter that has caught up and is not
// drained. It returns an error if the leader stays. With several groups the leaders are spread over
// the nodes again before long.
func (n *Node) Transfer(ctx context.Context, group uint32) error {
	if n.Route(group) == nil {
		return fmt.Errorf("there is no group %d", group)
	}
	if err := n.routes.ConfirmQuorum(ctx, group); err != nil { // a new leader is known before it is ready
		return err
	}
	if g := n.Group(group); g != nil && g.Leads() {
		return g.leadership.Rotate()
	}
	leader, _ := n.routes.Leader(group)
	if leader.ID == "" || leader.ID == n.self.ID {
		return ErrUnavailable
	}
	_, err := n.peers.Call(leader, rpc.Transfer, rpc.GroupBody(group), cluster.ChangeLimit(ctx))
	return err
}

// Drain keeps a node from leading until Undrain, and returns once it leads no group. The
// node still votes and serves clients, and leads while no other node can. If ctx ends
// first the node may have been marked; calling Drain again waits for the handover.
func (n *Node) Drain(ctx context.Context, id string) error {
	return n.admin.Drain(ctx, id)
}

// Undrain lets a drained node lead again. It is not an error if the node is not drained.
func (n *Node) Undrain(ctx context.Context, id string) error {
	return n.admin.Undrain(ctx, id)
}

// IsDrained reports whether this node's registry marks a node as drained.
func (n *Node) IsDrained(id string) bool { return n.registry.IsDrained(id) }

// Remove takes a node out of the cluster permanently. It returns nil once every group
// has committed a configuration without the node, which can then be stopped. If ctx
// ends first the removal may still complete; calling Remove again waits for it. To remove
// this node, use Leave.
func (n *Node) Remove(ctx context.Context, id string) error { return n.admin.Remove(ctx, id) }

// Leave is Remove for this node. It returns nil once no group needs the node's vote.
func (n *Node) Leave(ctx context.Context) error { return n.admin.Leave(ctx) }

// LeaveBeforeClose is Leave for a node that stops in any case. It repeats a refused request until
// ctx ends, since a replacement may be about to vote, and nodes that leave at the same time need
// this one. It gives up with ErrQuorumLoss once no other node is left.
func (n *Node) LeaveBeforeClose(ctx context.Context) error { return n.admin.LeaveBeforeClose(ctx) }

// Left is closed once this node has been removed from the cluster and no group needs
// its vote. The node can serve nothing from then on and should be closed.
func (n *Node) Left() <-chan struct{} { return n.departure.Left }

// Removed returns the IDs of the nodes whose removal has been decided.
func (n *Node) Removed() []string { return n.registry.Removed() }

// Departed returns those of Removed that have left group 0, which is the last step of a removal.
func (n *Node) Departed() []string { return n.view.Departed() }

// Activity is notified when a replica has applied entries other than ticks, when a leader changes,
// and repeatedly while a group lacks one.
func (n *Node) Activity() *wait.Activity { return &n.activity }
