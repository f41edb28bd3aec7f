// Package node constructs the components of one node, connects them, and starts and stops them.
// Packages server and standalone both build on it.
//
// New builds every component before Raft opens, because the command table refers to them and
// replaying the log needs the table. They reach Raft through one shards.Raft, which Start fills in.
// start.go and stop.go each have their steps in order.
package node

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/machine"
	pubsubstate "coordd/commands/state/pubsub"
	"coordd/frontend/acl"
	"coordd/frontend/admin"
	"coordd/frontend/block"
	"coordd/frontend/changes"
	"coordd/frontend/config"
	"coordd/frontend/crossgroup"
	"coordd/frontend/evict"
	"coordd/frontend/lease"
	"coordd/frontend/observe"
	"coordd/frontend/pubsub"
	"coordd/frontend/session"
	"coordd/frontend/tracking"
	"coordd/internal/budget"
	"coordd/internal/runaway"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/raftfsm/peer"
	"coordd/resp"
	"coordd/ring"
	"coordd/server/internal/backup"
	"coordd/server/internal/certs"
	"coordd/server/internal/dns"
	"coordd/server/internal/keyspace"
	"coordd/server/internal/listen"
	"coordd/server/internal/logged"
	"coordd/server/internal/logging"
	"coordd/server/internal/memory"
	"coordd/server/internal/peerstatus"
	"coordd/server/internal/pressure"
	"coordd/server/internal/rebalance"
	"coordd/server/internal/reshard"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
	"coordd/server/internal/shared"
	"coordd/server/internal/status"
	"coordd/server/internal/testmode"
	"coordd/server/internal/topology"
)

// Node is one coordd node.
type Node struct {
	settings settings.Settings
	live     *config.Settings // what CONFIG shows and changes
	opts     Options
	log      *slog.Logger
	logQueue *logging.Queue
	level    slog.LevelVar
	started  time.Time
	runID    string
	lifecycle
	leaver leaver

	raft        *shards.Raft
	shared      *shared.State
	logged      *logged.Syncer
	exchange    *peerstatus.Exchange
	topology    *topology.View
	sentinel    *topology.Sentinel
	rebalancer  *rebalance.Rebalancer
	resharder   *rebalance.Resharder
	maintainer  *rebalance.Maintainer
	planChanged wait.Signal // wakes the reshard driver
	keyspace    *keyspace.Reader
	backups     *backup.Service
	status      *status.Reporter
	counters    status.Counters
	repeats     status.PausedRepeats
	testClock   *testmode.Clock // nil unless the node is for tests
	sampleInfo  func(admin.Traffic)

	machine  *machine.Machine
	table    *commands.Table // the machine's
	users    *acl.Users
	clients  *session.Clients
	pauses   *session.Pauses
	control  *clientControl
	blocker  *block.Blocker
	runaways *runaway.Guard
	observed *observe.Recorder
	hub      *pubsub.Hub
	tracker  *tracking.Tracker
	leases   *lease.Follower
	changes  *changes.Service

	transactions  *crossgroup.Coordinator
	pipelineOrder atomic.Bool // the setting

	gcLimit  *memory.GCLimit
	shares   memoryShares
	budget   *memory.Budget
	evictor  *evict.Evictor
	applied  wait.Signal // wakes the evictor
	pressure pressure.Monitor

	releaseMemory func() // Options.GC, also on an ephemeral node

	certs       *certs.Files
	peerAuth    *peer.Proof // nil: peers are not authenticated
	peerAccess  peerAccess
	clientLimit *listen.ClientLimit
	handler     *session.Handler
	wire        *resp.Server
	http        httpPort
	dns         *dns.Server // nil if there is no DNS port
}

// New builds a node without starting anything.
func New(s settings.Settings, opts Options) (n *Node, err error) {
	releaseMemory := opts.GC
	if !s.Durable() {
		opts.GC, opts.SetMemoryLimit = nil, nil // the heap holds the log too, so it does not follow the size of the data
	} else if err := raftfsm.Accessible(s.Dir); err != nil {
		return nil, err
	}
	n = &Node{
		settings: s, opts: opts, started: time.Now(), runID: newRunID(), raft: &shards.Raft{Cluster: shards.New(), RequestTimeout: s.RequestTimeout},
		clients: session.NewClients(), pauses: session.NewPauses(), runaways: runaway.NewGuard(), budget: memory.NewBudget(memory.ContainerLimit()),
		applied: wait.NewSignal(), planChanged: wait.NewSignal(), releaseMemory: releaseMemory,
	}
	n.running, n.stop = context.WithCancelCause(context.Background())
	n.logQueue = cmp.Or(opts.Log, logging.NewQueue(slog.DiscardHandler))
	n.log = slog.New(levelFilter{n.logQueue.Handler(), &n.level})
	n.level.Set(s.Level())
	n.leaver.raft, n.leaver.log = n.raft, n.log
	n.leaver.wanted.Store(s.LeaveOnShutdown == "yes")
	n.gcLimit = memory.NewGCLimit(opts.SetMemoryLimit)
	n.shares.n = n
	n.blocker, n.observed = block.New(n.commandTable), observe.New(n.commandTable, time.Now)
	shown := s.RedisConfig()
	shown["requirepass"] = "" // CONFIG GET only shows whether there is one
	if n.live, err = config.New(shown); err != nil {
		return nil, err
	}
	for _, build := range []func() error{n.setUpTLS, n.buildMessaging, n.buildCluster, n.buildMachine} {
		if err := build(); err != nil {
			return nil, err
		}
	}
	n.buildEviction()
	n.buildEffects()
	n.watchEvents()
	return n, n.shared.Load()
}

func (n *Node) commandTable() *commands.Table { return n.table }

func (n *Node) buildMessaging() (err error) {
	if n.hub, err = pubsub.NewHub(pubsub.Config{
		Own:        pubsubstate.IsServerChannel,
		RefreshOwn: func() { n.sentinel.Observe() }, RequestTimeout: n.settings.RequestTimeout, Logger: n.log,
		MaxBytes: func() int { return budget.Shares * n.budget.Headroom() },
	}); err != nil {
		return err
	}
	n.tracker, err = tracking.New(tracking.Config{
		Cluster: n.raft.Cluster, Find: n.clients.Find, MaxBytes: n.budget.Bytes,
		MaxKeys: func() int { return int(n.live.Int("tracking-table-max-keys")) },
	})
	return err
}

func (n *Node) buildCluster() (err error) {
	s := &n.settings
	if n.shared, err = shared.New(shared.Config{
		Raft: n.raft, Settings: s, Live: n.live, AwaitDenied: n.blocker.AwaitDenied, Running: n.running, Started: n.wired.Load, Log: n.log,
		ACL: acl.Config{
			Table: n.commandTable, Clients: n.clients.All, Find: n.clients.Find, Topics: n.hub.Topics, Reconsider: n.blocker.Reconsider, Origin: n.runID,
			CheckPassword: n.peerAccess.checkPassword,
		},
	}); err != nil {
		return err
	}
	n.users = n.shared.Users
	n.control = n.newClientControl()
	n.peerAccess = peerAccess{users: n.users, raft: n.raft}
	n.logged = &logged.Syncer{
		Raft: n.raft, Value: n.live.Int, IsDefault: n.shared.IsDefault, Sync: n.shared.Sync, RequestTimeout: s.RequestTimeout,
		Budget: n.budget.Bytes, Sizing: n.shares.sizing, Full: n.pressure.RefusesGrowth,
	}
	n.topology = &topology.View{Raft: n.raft, Settings: s, Started: n.started, Running: n.running, Log: n.log}
	var clients clientReporter
	n.exchange = peerstatus.New(peerstatus.Config{
		Raft: n.raft, RunID: n.runID, Ports: n.topology.OwnPorts(), Budget: n.budget.Own, Pressure: n.pressure.Own, OnBudget: n.budget.SetPeers,
		DNS: peerstatus.DNS{On: s.DNSAddr != "", Prefix: s.DNSPrefix}, Leaving: n.leaver.leaving.Load,
		SentinelPorts: n.topology.OwnSentinelPorts(),
		DirectoryLost: func() bool { return n.raft.DirectoryLost() != nil },
		Clients: func() peerstatus.Clients {
			var stats resp.Stats
			if n.wire != nil { // the first exchange precedes the client ports
				stats = n.wire.Stats()
			}
			return clients.report(stats.Connections, n.live.Int("maxclients"), stats.Total)
		},
	})
	n.topology.PeerPorts, n.pressure.Peers = n.exchange.PeerPorts, n.exchange.PeerPressure
	n.topology.PeerIsLeaving = n.exchange.PeerIsLeaving
	n.topology.LoadMembers()
	n.buildTestMode()
	n.sentinel = topology.NewSentinel(n.topology, n.exchange.PeerSentinelPorts, n.hub.PublishHere)
	n.transactions = crossgroup.New(n.transactionConfig())
	n.rebalancer = &rebalance.Rebalancer{Raft: n.raft, Topology: n.topology, Settings: s, Live: n.live, Migrate: n.shared.Migrate, Log: n.log}
	n.rebalancer.DirectoryLost = func(id string) bool {
		if id == n.raft.ID() {
			return n.raft.DirectoryLost() != nil
		}
		return n.exchange.PeerHasLostDirectory(id)
	}
	n.resharder = &rebalance.Resharder{
		Raft: n.raft, Rebalancer: n.rebalancer, SyncShared: n.shared.Sync, Pressure: &n.pressure,
		CrossSlot: func() []session.CrossSlotCount { return n.handler.CrossSlot() },
	}
	n.maintainer = &rebalance.Maintainer{Raft: n.raft, Topology: n.topology, Clients: n.clients.All}
	n.keyspace = &keyspace.Reader{Raft: n.raft, Topology: n.topology, Table: n.commandTable, Running: n.running, ConfirmUsers: n.shared.ConfirmRead}
	n.backups = &backup.Service{
		Raft: n.raft, Running: n.running, Version: Version, Users: n.users, Authorize: n.shared.Reauthorize,
		Registry: n.shared.RegistryValues, Commands: n.commandsServed, Transactions: n.transactions, Log: n.log,
	}
	n.status = &status.Reporter{
		Raft: n.raft, Topology: n.topology, Rebalancer: n.rebalancer, Settings: s, Live: n.live, Version: Version, Started: n.started,
		HasStarted: n.wired.Load, Backups: n.backups.Stats, LeaseHeld: n.shared.Lease.Held, Go: n.tasks.Go, ContainerLimit: math.MaxInt64,
		DefaultUser: n.shared.DefaultUser.Result, Overridden: n.shared.Edits.Overridden, Certificate: n.certs.Health, Traffic: &status.RecentTraffic{Totals: n.traffic},
	}
	if n.opts.GC != nil {
		n.status.ContainerLimit = memory.ContainerLimit()
	}
	n.counters.Started, n.counters.Stats, n.counters.Others = n.started, n.stats, n.otherStats()
	n.repeats.Started, n.repeats.Log = n.started, n.log
	n.clientLimit = &listen.ClientLimit{Live: n.live, Groups: n.raft.Cluster, Log: n.log, Container: memory.ContainerLimit()}
	return nil
}

// Raft returns the Raft layer of a started node.
func (n *Node) Raft() *raftfsm.Node { return n.raft.Node }

// Shards returns the data groups of a started node.
func (n *Node) Shards() *shards.Cluster { return n.raft.Cluster }

// ReshardCluster returns what a reshard needs of a started node.
func (n *Node) ReshardCluster() reshard.Cluster { return n.resharder }

// Topology returns the cluster as a started node sees it.
func (n *Node) Topology() ring.Topology { return n.topology.Build() }
