package node

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"log/slog"
	"slices"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/machine"
	"coordd/commands/script"
	"coordd/frontend/admin"
	"coordd/frontend/cluster"
	"coordd/frontend/config"
	"coordd/frontend/crossgroup"
	"coordd/frontend/sentinel"
	"coordd/frontend/session"
	"coordd/frontend/shard"
	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/shards"
	"coordd/server/internal/status"
	"coordd/server/internal/topology"
)

// buildMachine builds the state machine, with the commands that run on this node.
func (n *Node) buildMachine() error {
	own, errAdmin := admin.Groups(n.adminConfig())
	forCluster, errCluster := cluster.Groups(n.clusterConfig())
	forSentinel, errSentinel := sentinel.Groups(n.sentinelConfig())
	forConfig, errConfig := config.Groups(config.Config{
		Table: n.commandTable, Settings: n.live, Decide: n.shared.Propose, SetPassword: n.users.SetPassword, Still: n.shared.Reauthorize,
		Prepare: n.prepare, SharedSet: n.sharedSet, Rewrite: n.settings.Rewrite,
		ResetStats: func() { n.counters.Reset(); n.observed.Reset() },
	})
	if err := cmp.Or(errAdmin, errCluster, errSentinel, errConfig); err != nil {
		return err
	}
	routes := topology.Routes{
		View: n.topology, Events: n.hub.Events,
		Process: func(id string) uint64 { return routableProcess(n.exchange, id) },
	}
	local := slices.Concat(
		[]core.Group{session.Transactions(), n.backups.Specs(), routes.Specs()}, n.hub.Groups(), n.tracker.Groups(), n.users.Groups(), own,
		guardClusterChanges(forCluster, n.shared), forSentinel, forConfig, guardMonitor(n.observed.Groups(), n.shared),
	)
	n.machine = machine.New(n.raft.InitialRing, machine.Config{Commands: local, Scripts: n.scriptConfig(), ViewEffects: n.users.Effects})
	n.table = n.machine.Table()
	return nil
}

func (n *Node) adminConfig() admin.Config {
	cfg := admin.Config{
		Table: n.commandTable, Users: n.users, Control: &n.control.ClientControl, Statistics: n.observed, Now: time.Now, WallTime: n.wallTime,
		AwaitUsers: n.shared.RefreshIfBehind,
		Clients:    n.clients.Listed, RemoteClients: n.remoteClients, Unblock: n.blocker.Unblock, BlockingKeys: n.blocker.BlockingKeys,
		Cluster: n.status, Scoped: status.Scoped{Reporter: n.status}, Standalone: topology.StandaloneClients(&n.settings),
		Keys: n.keyspace.LocalKeys, Keyspace: n.keyspace.Counts, Read: n.keyspace.ReadKey,
		Node: n.nodeInfo, Stats: n.counters.Info, SharedProcess: n.opts.GC == nil, Save: n.saveAll, Stop: n.shutDown,
		CachedBytes:   func() (uint64, bool) { return uint64(n.usedMemory()), true },
		MeasureData:   n.measureNow,
		Replicas:      shards.Copies{Raft: n.raft}.Replicas,
		SetSampler:    func(sample func(admin.Traffic)) { n.sampleInfo = sample },
		ReportsMaster: func() bool { return n.live.Get("report-role") == "master" },
		DebugCommand:  func() string { return n.live.Get("enable-debug-command") },
		MasterName:    n.settings.MasterName,
		SentinelInfo:  n.sentinelConfig().InfoSection,
	}
	if n.testClock != nil {
		cfg.FastForward = func(ms int64) error { return n.testClock.FastForward(ms, n.settings.RequestTimeout) }
	}
	return cfg
}

// saveAll snapshots every local replica in turn and returns when all are on disk.
func (n *Node) saveAll() (err error) {
	for _, g := range n.raft.Locals() {
		err = errors.Join(err, g.Snapshot())
	}
	return err
}

// wallTime is the cluster's time of day. Every group keeps it within milliseconds.
func (n *Node) wallTime() time.Time {
	if n.testClock != nil {
		n.testClock.AwaitRestart()
	}
	for r := range n.raft.Hosted() {
		return r.Raft.WallTime()
	}
	return n.raft.Local(shards.Registry).WallTime()
}

func (n *Node) clusterConfig() cluster.Config {
	return cluster.Config{
		Topology: n.topology.ForCluster, Lost: n.topology.IsLost,
		Standalone: topology.StandaloneClients(&n.settings), PerMaster: n.topology.HasClusterPort() || n.settings.Redirect == "yes",
		Offset: n.offset, NodeOffset: n.status.NodeOffset, ScanSlot: n.keyspace.ScanSlot, CountSlot: n.keyspace.CountSlot,
		Forget: n.maintainer.Forget, Maintainer: n.maintainer, Placer: n.rebalancer, Resharder: n.resharder, Started: n.started, Now: time.Now,
		Status: func() ([]byte, error) { return json.Marshal(n.status.Health(n.running)) },
	}
}

func (n *Node) offset() uint64 { return n.status.NodeOffset(n.raft.ID()) }

func (n *Node) sentinelConfig() sentinel.Config {
	return sentinel.Config{
		MasterName: n.settings.MasterName, Topology: n.sentinel.Topology, Offset: n.offset, NodeOffset: n.status.NodeOffset,
		Failover: n.maintainer.Failover, FailoverTimeout: n.settings.RequestTimeout,
		Drained: func(id string) bool { return n.raft.IsDrained(id) },
		Info:    n.dataInfo,
	}
}

// dataInfo returns the INFO of this node as a data server, also for a client of the Sentinel port.
func (n *Node) dataInfo(c *core.Client) string {
	if c.OnSentinelPort() {
		c = core.NewClient(core.ClientConfig{TLS: c.TLS()})
	}
	return n.table.Lookup("info").Conn(c, []string{"info"}).Str
}

func (n *Node) scriptConfig() script.Config {
	levels := [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
	return script.Config{
		Observer: n.observed, Undeclared: n.countUndeclared, Kill: n.killScripts,
		Evicted: func() { n.counters.EvictedScripts.Add(1) },
		Log: func(level int, message string) {
			n.log.Log(context.Background(), levels[level], message, "from", "script")
		},
	}
}

// countUndeclared implements script.Config.Undeclared. Every replica runs a script that
// may write, so only the leader counts it.
func (n *Node) countUndeclared(keys [2]string, readOnly bool) {
	if !n.wired.Load() {
		return
	}
	if leader, _ := n.raft.Leader(n.raft.Map().Ring.Owner(ring.SlotOf(keys[1]))); readOnly || leader == n.raft.ID() {
		n.handler.CountUndeclared(keys)
	}
}

// maxCommand is the largest client command. The margin is for what a log entry adds:
// wrapper arguments and batched subscriptions.
const maxCommand = raftfsm.MaxEntryBytes - 2<<20

func (n *Node) transactionConfig() crossgroup.Config {
	return crossgroup.Config{
		Cluster: n.raft.Cluster, Table: n.commandTable, Budget: n.budget.Bytes, MaxStep: maxCommand + 1<<20,
		HasLeader:      shards.ByIndex(func(id int) bool { return n.raft.HasLeader(id) }),
		Leads:          shards.ByIndex(func(id int) bool { return n.raft.Leads(id) }),
		RequestTimeout: n.settings.RequestTimeout, Unavailable: raftfsm.ErrUnavailable,
		FeatureVersion: func() int { return n.raft.ClusterFeatureVersion() },
		ScriptOrigin:   shard.RelayPrefix + n.observed.Origin(), Log: n.log,
		Evaluated: func(e *commands.Effects) {
			n.users.Effects(e)
			script.ReportRelayed(n.observed, n.table, e)
		},
	}
}

// protected reports whether protected mode rejects remote clients.
func (n *Node) protected() bool {
	return n.live.Get("protected-mode") == "yes" && n.users.Passwordless()
}
