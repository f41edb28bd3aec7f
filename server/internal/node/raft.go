package node

import (
	"context"
	"net"
	"time"

	"coordd/commands"
	"coordd/commands/machine"
	"coordd/commands/script"
	"coordd/frontend/changes"
	"coordd/frontend/evict"
	"coordd/frontend/lease"
	"coordd/raftfsm"
	"coordd/server/internal/reshard"
	"coordd/server/internal/shards"
	"coordd/store"
)

// snapshotApplyTime bounds the replay of entries that are small but slow, such as scripts.
const snapshotApplyTime = 5 * time.Second

func (n *Node) raftConfig() raftfsm.Config {
	s := n.settings
	reads, err := raftfsm.ParseReadLevel(s.Reads)
	if err != nil {
		panic(err) // the settings have been checked
	}
	replaced := s.LeaveOnShutdown == "yes" || s.RemoveDeadAfter > 0 // so empty nodes start beside a cluster, with its flags
	return raftfsm.Config{
		Dir: s.Dir, Ephemeral: !s.Durable(), PeerAddr: s.PeerAddr, PeerAdvertise: s.PeerAdvertise, ClientAddr: s.Advertise,
		Groups: s.Groups, BootstrapExpect: s.BootstrapExpect, Join: s.Join, MaxFeatureVersion: int(n.live.Int("max-feature-version")),
		TLSPort: s.AnnouncedTLSPort(), Proof: n.peerAuth, CheckPeerAccess: n.peerAccess.admit, PeerListener: n.opts.PeerListener,
		RaftLog: s.RaftLog, Reads: reads, SelfRepair: replaced || s.SelfRepair == "yes", RemoveDeadAfter: s.RemoveDeadAfter, Zone: s.Zone,
		FixedPeerAddr: !hasEphemeralPort(n.opts.PeerListener), ExpectsPeers: s.HasPeerSettings || n.peerAuth != nil, OwnsProcess: n.opts.GC != nil,
		HeartbeatTimeout: s.HeartbeatTimeout, ElectionTimeout: s.ElectionTimeout,
		SnapshotEntries: int64(s.SnapshotEntries), SnapshotBytes: s.SnapshotBytes, SnapshotApplyTime: snapshotApplyTime,
		// An ephemeral node keeps its log in memory.
		ScaleSnapshotEntries: s.DefaultSnapshotEntries && s.Durable(), ScaleSnapshotBytes: s.DefaultSnapshotBytes && s.Durable(),
		DataSize:    func(group uint32) (int64, bool) { return n.evictor.LastGroupSize(shards.Index(int(group))) },
		DiskReserve: func() int64 { return n.live.Int("disk-reserve") },
		NewMachine:  n.newMachine,
		DropMachine: n.dropMachine, OnPlacement: n.raft.SetPlaced, OnMeta: n.metaChanged, GroupCalls: n.groupCalls(),
		Queries: n.peerQueries(),
		Idle:    func(group uint32) bool { return n.topology.IsIdle(int(group)) },
		Fatal:   n.fail, BeforeRemoval: n.drainForRemoval, OnUpgradeWait: n.opts.OnUpgradeWait,
		Log: n.log,
	}
}

// hasEphemeralPort reports whether ln, which may be nil, is on a port that systems pick for port 0.
func hasEphemeralPort(ln net.Listener) bool {
	if ln == nil {
		return false
	}
	addr, isTCP := ln.Addr().(*net.TCPAddr)
	return isTCP && addr.Port >= 32768
}

// newStore also records the initial groups, because scripts need them during log replay.
func (n *Node) newStore(group, groups int) *store.Store {
	n.raft.SetInitialGroups(groups)
	return n.machine.NewStore(shards.Index(group))
}

// newMachine opens a replica, possibly before Raft has opened.
func (n *Node) newMachine(raftID uint32, groups int) raftfsm.Machine {
	id := int(raftID)
	index := shards.Index(id)
	s := n.newStore(id, groups)
	s.CountFrom(n.started.UnixMilli())
	e := n.machine.NewEngine(s)
	e.LimitViews(n.budget.Bytes)
	e.OnMiss(func(missed []any) { n.hub.Missed(index, missed) })
	n.evictor.Add(evict.Group{Index: index, Log: evictionLog{n.raft.Shard(id), n.raft, id}, Engine: e})
	return n.raft.Open(id, e)
}

// dropMachine releases a replica that has moved elsewhere. An idle node might not collect its
// data for minutes.
func (n *Node) dropMachine(group uint32) {
	id := int(group)
	n.raft.Drop(id)
	n.evictor.Drop(shards.Index(id))
	if n.opts.GC != nil {
		time.AfterFunc(time.Second, n.opts.GC)
	}
}

// metaChanged runs in the registry's apply, possibly before Raft has opened.
func (n *Node) metaChanged(name, value string) {
	switch name {
	case shards.MapName:
		if err := n.raft.SetMap(value); err != nil {
			n.fail(err)
		}
	case reshard.RegistryName:
		if plan, err := reshard.Parse(value); err == nil {
			n.topology.SetReshard(plan)
		}
		n.planChanged.Notify()
	default:
		n.shared.OnMeta(name, value)
	}
}

// buildEffects connects the consumers of effects.
func (n *Node) buildEffects() {
	n.leases = lease.NewFollower(lease.FollowerConfig{
		Cluster: n.raft.Cluster, RequestTimeout: n.settings.RequestTimeout,
		Term: shards.ByIndex(func(id int) uint64 {
			if r, ok := n.raft.Replica(id); ok && !n.topology.IsIdle(id) { // an idle group has no attachments
				return r.Raft.LeaderTerm()
			}
			return 0
		}),
	})
	n.changes = changes.New(changes.Config{
		Cluster: n.raft.Cluster, ClusterID: n.raft.ClusterID, Sleep: n.blocker.Sleep,
		State: shards.ByIndex(n.topology.FeedState), Shortage: shards.ByIndex(n.pressure.Shortage),
	})
	n.raft.Configure(shards.Config{
		Deliver: n.deliver, EngineChanged: n.blocker.ReplicaChanged, AfterRead: n.shared.ConfirmRead, MayReadStale: n.shared.Lease.EverHeld,
		KeepsSlots: func(ctx context.Context, id int) bool {
			plan, err := reshard.Status(ctx, n.resharder)
			return err == nil && (!plan.Running() || plan.Move.From != id)
		},
		Decoders: machine.EffectDecoders(), StaleReads: n.settings.Reads == "stale", Log: n.log,
	})
}

func (n *Node) deliver(index int, e *commands.Effects) {
	id := shards.ID(index)
	n.shared.Effects(id, e)
	n.users.Effects(e)
	n.tracker.Effects(index, e) // invalidations must precede replies
	n.hub.Effects(index, e)
	script.ReportRelayed(n.observed, n.table, e)
	n.blocker.Observe(index, e)
	n.changes.Effects(index, e)
	n.leases.Effects(index, e)
	n.transactions.Effects(e)
	if n.raft.Shard(id).Engine() != nil {
		n.counters.CountExpired(e)
		n.repeats.Observe(e)
		n.applied.Notify()
	}
}
