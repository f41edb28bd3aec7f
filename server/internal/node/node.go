// Package node wires the protocol, command, storage and Raft packages into one running
// node. Packages server and standalone both build on it.
package node

import (
	"cmp"
	"context"
	"log/slog"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/acl"
	"coordd/commands/admin"
	"coordd/commands/block"
	"coordd/commands/changes"
	"coordd/commands/config"
	"coordd/commands/evict"
	"coordd/commands/lease"
	"coordd/commands/observe"
	"coordd/commands/pubsub"
	"coordd/commands/session"
	"coordd/commands/tracking"
	"coordd/internal/runaway"
	"coordd/raftfsm"
	"coordd/raftfsm/peer"
	"coordd/resp"
	"coordd/ring"
	"coordd/server/internal/certs"
	"coordd/server/internal/frozen"
	"coordd/server/internal/memory"
	"coordd/server/internal/settings"
	"coordd/server/internal/shards"
	"coordd/store"
)

// Node is one coordd node.
type Node struct {
	settings settings.Settings
	opts     Options
	log      *slog.Logger
	started  time.Time
	runID    string

	lifecycle
	hooks  hooks
	shards *shards.Cluster

	table    *commands.Table
	clients  *session.Clients
	blocker  *block.Blocker
	scripts  scriptKiller
	pauses   *session.Pauses
	observed *observe.Recorder
	memory   *memory.Limiter
	budget   budgetExchange
	raft     *raftfsm.Node
	handler  *session.Handler
	wire     *resp.Server
	hub      *pubsub.Hub
	tracker  *tracking.Tracker
	leases   *lease.Follower
	changes  *changes.Service

	evictor  *evict.Evictor
	pressure peerPressure
	applied  chan struct{} // wakes the evictor
	expired  atomic.Uint64 // keys

	info     infoState
	topology topology
	sentinel *sentinelEvents
	ports    portDirectory
	addrs    *addressBook

	certs    *certs.Files
	peerAuth *peer.Proof // nil: peers are not authenticated

	users         *acl.Users
	shared        sharedState
	settingsCache stateFile[config.Decided]
	usersCache    stateFile[acl.Decided]
	live          *config.Settings // what CONFIG shows and changes
	level         slog.LevelVar
	statsBase     atomic.Pointer[admin.Node] // counters at the last CONFIG RESETSTAT, if any

	fdBudget fdBudget

	exports atomic.Int32 // running backups and exports
	backups backupState
	lent    frozen.Host // views that other nodes read
}

// New builds a node without starting anything.
func New(s settings.Settings, opts Options) (n *Node, err error) {
	if err := raftfsm.Accessible(s.Dir); err != nil {
		return nil, err
	}
	n = &Node{
		settings: s, opts: opts, started: time.Now(), runID: newRunID(), clients: session.NewClients(), pauses: session.NewPauses(),
		settingsCache: newStateFile[config.Decided](s.Dir, settingsFile), usersCache: newStateFile[acl.Decided](s.Dir, usersFile),
	}
	n.log = slog.New(levelFilter{cmp.Or(opts.LogHandler, slog.DiscardHandler), &n.level})
	n.level.Set(s.Level())
	n.shards = shards.New()
	n.addrs = openAddressBook(s.Dir)
	n.applied = make(chan struct{}, 1)
	n.memory = memory.NewLimiter(n.log, opts.GC, opts.SetMemoryLimit)
	n.budget.Budget = memory.NewBudget(memory.ContainerLimit())
	n.scripts.Guard = runaway.NewGuard()
	shown := s.RedisConfig()
	shown["requirepass"] = "" // see showPassword
	if n.live, err = config.New(shown); err != nil {
		return nil, err
	}
	if n.users, err = acl.New(n.aclConfig()); err != nil {
		return nil, err
	}
	if err = n.setUpTLS(); err != nil {
		return nil, err
	}
	n.observed = observe.New(func() *commands.Table { return n.table }, time.Now)
	if n.hub, err = pubsub.NewHub(pubsub.Config{
		Own: isOwnChannel, RefreshOwn: func() { n.sentinel.observe() }, RequestTimeout: s.RequestTimeout, Logger: n.log,
	}); err != nil {
		return nil, err
	}
	if n.tracker, err = tracking.New(n.trackingConfig()); err != nil {
		return nil, err
	}
	n.blocker = block.New(func() *commands.Table { return n.table })
	n.leases, n.changes = n.newLeaseFollower(), n.newChangeFeed()
	if n.table, err = n.commandTable(); err != nil {
		return nil, err
	}
	n.wireFeatures()
	return n, n.loadStateFiles()
}

// owner is the group of a slot, counted from 0.
func (n *Node) owner(slot uint16) int { return n.shards.Map().Owner(slot) }

// protected reports whether protected mode rejects remote clients.
func (n *Node) protected() bool {
	return n.live.Get("protected-mode") == "yes" && n.users.Passwordless()
}

// Activity counts the entries that this node has applied and the commands of its clients.
func (n *Node) Activity() (total uint64) {
	for _, g := range n.monitoredGroups() {
		total += g.Status().Applied
	}
	return total + uint64(n.handler.Stats().Commands)
}

// keys counts the keys of a database in this node's replicas, and those with a deadline.
func (n *Node) keys(db int) (keys, expires int) {
	for r := range n.hosted() {
		k, x := r.Engine.Keys(db)
		keys, expires = keys+k, expires+x
	}
	return keys, expires
}

// snapshotApplyTime bounds the replay of entries that are small but slow, such as scripts.
const snapshotApplyTime = 5 * time.Second

func (n *Node) nodeConfig() raftfsm.Config {
	s := n.settings
	reads, err := raftfsm.ParseReadLevel(s.Reads)
	if err != nil {
		panic(err) // the settings have been checked
	}
	return raftfsm.Config{
		Dir: s.Dir, PeerAddr: s.PeerAddr, PeerAdvertise: s.PeerAdvertise, ClientAddr: s.Advertise,
		Groups: s.Groups, BootstrapExpect: s.BootstrapExpect, Join: s.Join, MaxFeatureVersion: s.MaxFeatureVersion,
		TLSPort: s.AnnouncedTLSPort(), Proof: n.peerAuth, PeerListener: n.opts.PeerListener,
		RaftLog: s.RaftLog, Reads: reads, SelfRepair: s.SelfRepair == "yes", Zone: s.Zone,
		HeartbeatTimeout: s.HeartbeatTimeout, ElectionTimeout: s.ElectionTimeout,
		SnapshotEntries: int64(s.SnapshotEntries), SnapshotBytes: s.SnapshotBytes, SnapshotApplyTime: snapshotApplyTime,
		DiskReserve: func() int64 { return n.live.Int("disk-reserve") },
		NewMachine:  n.newMachine,
		DropMachine: n.dropMachine, OnPlacement: n.shards.SetPlaced, OnMeta: n.metaChanged, GroupCalls: n.hooks.calls,
		Queries: n.peerQueries(),
		Idle:    n.isIdle,
		Fatal:   n.fail,
		Log:     n.log,
	}
}

// machine adapts an engine to raftfsm.
type machine struct{ *commands.Engine }

var _ raftfsm.VersionedMachine = machine{}

// Freeze implements raftfsm.Machine.
func (m machine) Freeze() raftfsm.Frozen { return m.Engine.Freeze() }

// newStore also records the initial groups, because scripts need them during log replay.
func (n *Node) newStore(group uint32, groups int) *store.Store {
	n.shards.SetInitialGroups(groups)
	s := store.New(ring.SlotOf)
	s.SetGroup(int(group)-1, n.shards.InitialRing().SlotsOf(int(group)))
	return s
}

func (n *Node) newMachine(group uint32, groups int) raftfsm.Machine {
	s := n.newStore(group, groups)
	s.CountFrom(n.started.UnixMilli())
	e := commands.NewEngine(n.table, s)
	e.Wake(n.blocker.Wake)
	e.LimitViews(n.budget.Bytes)
	e.OnMiss(func(missed []any) { n.hub.Missed(int(group)-1, missed) })
	for _, prepare := range n.hooks.engines {
		prepare(int(group), e)
	}
	n.shards.Open(group, e)
	return machine{e}
}

func (n *Node) blockerConfig() block.Node {
	return block.Node{
		ID: n.raft.ID(), Start: n.raft.Start(), Cluster: n.shards, RequestTimeout: n.settings.RequestTimeout,
		Unavailable: raftfsm.ErrUnavailable,
	}
}

// maxCommand is the largest client command. The margin is for what a log entry adds:
// wrapper arguments and batched subscriptions.
const maxCommand = raftfsm.MaxEntryBytes - 2<<20

func (n *Node) sessionConfig() session.Config {
	s := n.settings
	return session.Config{
		Redirect: n.redirect(), Scope: n.scopeFor, LocalPubSub: n.hub.LocalReply,
		Table: n.table, Clients: n.clients, Cluster: n.shards,
		HasLeader:      func(group int) bool { return n.raft.Route(uint32(group + 1)).Ready() },
		Leave:          n.leave,
		Tracker:        n.tracker,
		Invalidations:  n.tracker,
		Ahead:          n.hub.Ahead,
		Delivered:      n.hub.Delivered,
		Subscriptions:  n.hub,
		Blocker:        n.blocker,
		Leases:         lease.Router{Cluster: n.shards},
		Changes:        n.changes,
		Observer:       n.observed,
		Pauses:         n.pauses,
		ReadOnlyScript: n.readOnlyScript,
		Looping:        raftfsm.Looping,
		Readers:        raftfsm.Readers,
		Renewal:        raftfsm.Renewal,
		Batches:        func() bool { return n.raft.RegistryFeatureVersion() >= store.FeatureV3 },
		Budget:         n.budget.Bytes,
		CheckMemory:    n.memory.Refresh,
		Runaways:       n.scripts.Guard,
		Unavailable:    raftfsm.ErrUnavailable,
		RequestTimeout: s.RequestTimeout,
		MaxCommand:     maxCommand,
		Users:          n.users,
		ConfirmUsers:   func(ctx context.Context, group int) error { return n.confirmUsers(ctx, group+1) },
		Protected:      n.protected,
		Full:           n.memoryFull,
		GroupFull:      n.groupFull,
		Shortage:       n.shortage,
		FeatureVersion: n.raft.FeatureVersion,
		Evictor:        n.evictor,
		Ready:          func() bool { return true },

		RequireFeatureVersion: n.requireFeatureVersion,
	}
}

// requireFeatureVersion returns why the cluster has not reached a feature version, or nil.
func (n *Node) requireFeatureVersion(v int) error {
	if n.raft.FeatureVersion() >= v {
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), n.settings.RequestTimeout)
	defer cancel()
	return n.raft.RequireFeatureVersion(ctx, v)
}
