package raftfsm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"coordd/internal/features"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/bootstrap"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/compaction"
	"coordd/raftfsm/internal/eventlog"
	"coordd/raftfsm/internal/feature"
	"coordd/raftfsm/internal/leadership"
	"coordd/raftfsm/internal/membership"
	"coordd/raftfsm/internal/monitor"
	"coordd/raftfsm/internal/readindex"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/route"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/peer"
)

// Node is this process's part in a cluster: the peer port, the data directory and all groups.
// It is safe for concurrent use.
type Node struct {
	activity wait.Activity

	cfg    Config
	self   Member
	starts uint64
	dir    *storage.Dir

	dialer   rpc.Dialer
	listener *peer.Listener
	server   *rpc.Server
	peers    rpc.Client

	env        *replica.Env
	registry   *registry.Client
	monitor    *monitor.Monitor
	routes     *route.Table
	host       *host
	confirmer  *readindex.Confirmer
	versions   *feature.Versions
	upgrade    *feature.Upgrade
	disk       *compaction.DiskMonitor
	directory  *monitor.Directory
	drain      *leadership.Drain
	broadcasts *rpc.Broadcaster
	bootstrap  *bootstrap.Bootstrap
	view       *membership.View
	departure  *membership.Departure
	admin      *membership.Admin
	joiner     *membership.Joiner

	ctx      context.Context // ends when the node begins to stop
	cancel   context.CancelFunc
	running  sync.WaitGroup
	closed   chan struct{} // closed once it serves no more reads
	stopping atomic.Bool   // see BeginShutdown
	haltOnce sync.Once
	fatalErr atomic.Pointer[error]
	failed   chan struct{} // closed once fatalErr is set
}

// Open starts the node. It returns once the node belongs to a cluster and its groups run, which
// on an empty directory may mean waiting for other nodes until ctx ends. It does not wait for a
// leader; WaitReady does.
func Open(ctx context.Context, cfg Config) (*Node, error) {
	dir, err := cfg.openDir()
	if err != nil {
		if cfg.PeerListener != nil {
			err = errors.Join(err, cfg.PeerListener.Close())
		}
		return nil, err
	}
	cfg.setDefaults(ctx)
	n := &Node{cfg: cfg, dir: dir, starts: dir.Node.Starts, closed: make(chan struct{}), failed: make(chan struct{})}
	n.self = Member{ID: dir.Node.ID, PeerAddr: cfg.PeerAdvertise, ClientAddr: cfg.ClientAddr, TLSPort: cfg.TLSPort}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.wirePeers()
	n.wireReplicas()
	n.wireMembership()
	err = n.start(ctx)
	if err = cmp.Or(n.failure(), err); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	events := eventlog.Watcher{
		Log: cfg.Log, NodeID: n.self.ID, Groups: n.routes, Silent: n.monitor.Silent, Unreachable: n.bootstrap.Unreachable,
		ShouldVote:   func(id string) bool { return n.registry.Placement().Assigns(MetaGroup, id) },
		ElectionTime: cfg.HeartbeatTimeout + cfg.ElectionTimeout,
	}
	reaper := membership.Reaper{
		Admin: n.admin, After: cfg.RemoveDeadAfter, MinLive: cmp.Or(cfg.BootstrapExpect, membership.DefaultMinLive), Survey: n.monitor.Latest,
		Dialer: n.dialer,
	}
	n.env.Descriptors.Enable(n.ctx, cfg.Log)
	if !cfg.Ephemeral {
		n.disk.Start(n.ctx, &n.activity, n.running.Go)
		n.running.Go(func() { n.directory.Run(n.ctx) })
	}
	for _, task := range []func(){
		n.joiner.Run, n.joiner.Inviter.Run, n.departure.Run, reaper.Run, n.monitor.Run, n.host.run,
		func() { n.env.Journal.Run(n.ctx.Done()) },
		func() {
			if err := n.upgrade.Run(n.ctx); err != nil {
				n.fatal(err)
			}
		},
		func() { // the oldest release cannot read a journal
			n.env.EnableJournal(n.ctx, func() bool { return len(n.routes.Locals()) > 2 && n.routes.MetaFeatureVersion() >= features.Oldest })
		},
		func() { n.env.UpgradeStable(n.ctx, n.routes.MetaFeatureVersion) },
		func() { n.drain.Enforce(n.ctx, &n.activity, n.leaderships) },
		func() {
			// A single node has nobody to hand over to.
			n.activity.Poll(n.ctx, wait.Tick, nil, func() bool { return len(n.routes.Servers(MetaGroup)) < 2 })
			n.monitor.CPU.Run(n.ctx, cfg.OwnsProcess, cfg.hooks.Yield)
		},
		func() { leadership.Supervisor{Monitor: n.monitor, Groups: n.leaderships}.Run(n.ctx) },
		func() { events.WatchEvents(n.ctx) },
		func() { events.WatchQuorum(n.ctx) },
	} {
		n.running.Go(task)
	}
	return n, nil
}

// wirePeers constructs the components that reach other nodes.
func (n *Node) wirePeers() {
	cfg := &n.cfg
	n.dialer = rpc.Dialer{Link: peer.NewLink(cfg.Proof, cfg.Log), Self: func() peer.Identity { return peer.Identity{Cluster: n.Cluster(), Node: n.self.ID} }}
	if cfg.Dial != nil {
		n.dialer.Link.Connect = cfg.Dial
	}
	n.peers, n.server = n.dialer.NewClient(), rpc.NewServer(n.Cluster, n.running.Go)
	n.server.HandleQueries(cfg.Queries)
	n.broadcasts = rpc.NewBroadcaster(n.server, n.peers)
	n.registry = &registry.Client{
		Registry: registry.New(),
		Propose: func(ctx context.Context, cmds [][]byte) ([][]byte, error) {
			return n.Route(MetaGroup).Propose(ctx, cmds)
		},
		Sync: func(ctx context.Context) error { return n.routes.ConfirmQuorum(ctx, MetaGroup) },
	}
	n.registry.OnChange, n.registry.InitialGroups = n.registryChanged, n.InitialGroups
	n.versions = &feature.Versions{Survey: func() monitor.Survey { return n.monitor.Survey(monitor.SurveyInterval, nil) }}
	n.monitor = monitor.New(monitor.Config{
		Context: n.ctx, Self: n.self, Peers: n.peers, Clock: cfg.hooks.Clock, Idle: cfg.Idle, Log: cfg.Log,
		Nodes:    func() map[string]Member { return n.routes.Nodes() },
		Replicas: n.replicas,
		Yields:   n.yields,
		Placed:   func() bool { return n.routes.Placed() },
		Allowed:  n.versions.Allowed, OnSurvey: n.surveyed,
		OnDivergence: func(group uint32) {
			n.fatal(storage.Damaged(n.dir.Path, "the state of group %d on this node differs from that of the majority", group))
		},
	}, n.server)
	n.routes = route.NewTable(route.Config{
		Context: n.ctx, Self: n.self, Start: n.Start(), Dialer: n.dialer, Registry: n.registry.Registry, Monitor: n.monitor,
		Idle: cfg.Idle, Activity: &n.activity, Go: n.running.Go, HeartbeatTimeout: cfg.HeartbeatTimeout, Trace: cfg.hooks.Trace,
		OnForeign: func(group uint32) {
			n.fatal(n.bootstrap.MarkOutdated(fmt.Sprintf("the log of group %d contains commands from this node that are newer than this directory: "+
				"an old copy of the directory was restored, or another copy has run", group)))
		},
	}, n.server)
	n.versions.Groups = n.routes
	n.upgrade = &feature.Upgrade{Groups: n.routes, Ask: n.monitor.Ask, Log: cfg.Log, OnWait: cfg.OnUpgradeWait}
	n.SetMaxFeatureVersion(cfg.MaxFeatureVersion)
}

// wireReplicas constructs the components that the node's replicas share.
func (n *Node) wireReplicas() {
	cfg := &n.cfg
	n.directory = &monitor.Directory{Dir: n.dir, Replicas: n.replicas, Log: cfg.Log}
	n.drain = leadership.NewDrain(n.dir, n.self.ID, n.registry, n.yields, cfg.Log)
	n.env = &replica.Env{
		NodeID: n.self.ID, Addr: cfg.PeerAdvertise, Dir: n.dir, Dialer: n.dialer, Clock: cfg.hooks.Clock, Activity: &n.activity,
		Log: cfg.Log, Raft: eventlog.RaftLogger(cfg.Log, n.ctx.Done()),
		LogKind: cfg.RaftLog, HeartbeatTimeout: cfg.HeartbeatTimeout, ElectionTimeout: cfg.ElectionTimeout, SnapshotEntries: cfg.SnapshotEntries,
		Fatal: n.fatal, Failure: n.failure, Drained: n.drain.Active, Crashed: n.monitor.Inbound.Crashed, Heard: n.monitor.Heard,
		SnapshotBytes: func(group uint32, m Member) int64 { return n.monitor.Progress(group, m).SnapshotBytes },
		WrapLog:       cfg.breakLog, Hooks: cfg.hooks,
	}
	n.host = &host{
		ctx: n.ctx, env: n.env, routes: n.routes, registry: n.registry, spawn: n.running.Go, open: n.openGroup, dropped: cfg.DropMachine,
		checkDir: n.directory.Check,
	}
	n.disk = &compaction.DiskMonitor{
		Dir: cfg.Dir, Log: cfg.Log, Reserve: cfg.DiskReserve, Idle: cfg.Idle, DataSize: cfg.DataSize,
		Groups: func() []*compaction.Snapshotter {
			return collect(n.host, func(g *Group) *compaction.Snapshotter { return g.snapshots })
		},
	}
	reads := readindex.Config{Peers: n.peers, Lease: cfg.lease(), Clock: cfg.hooks.BootTime, Reader: func(group uint32) *readindex.Reader {
		if l := n.routes.Local(group); l != nil {
			return l.Reads
		}
		return nil
	}}
	n.confirmer = readindex.NewConfirmer(reads, n.server)
	n.server.HandleInline(rpc.Append, func(r rpc.Request, respond peer.Respond) {
		if l := n.routes.Local(rpc.GroupOf(r.Body)); l != nil {
			l.Transport.Receive(r.Body, respond)
		} else {
			respond(nil, cluster.ErrNoReplica)
		}
	})
	n.server.Handle(rpc.Connect, func(r rpc.Request) ([]byte, error) {
		l := n.routes.Local(rpc.GroupOf(r.Body))
		if l == nil {
			return nil, cluster.ErrNoReplica
		}
		l.Transport.Connect()
		return nil, nil
	})
	n.server.Handle(rpc.Transfer, func(r rpc.Request) ([]byte, error) {
		if g := n.Group(rpc.GroupOf(r.Body)); g != nil && g.Leads() {
			return nil, g.leadership.Rotate()
		}
		return nil, cluster.ErrNotLeader
	})
}

// wireMembership constructs the components that change who belongs to the cluster.
func (n *Node) wireMembership() {
	cfg := &n.cfg
	n.bootstrap = bootstrap.New(bootstrap.Config{
		Dir: n.dir, Self: n.self, Zone: cfg.Zone, Groups: cfg.Groups, Expect: cfg.BootstrapExpect, Join: cfg.Join, Repair: cfg.SelfRepair,
		Peers: n.peers, Connect: n.dialer.Link.Connect, Applied: n.monitor.Witness.Applied, Log: cfg.Log,
		FixedAddr: cfg.FixedPeerAddr, Alone: func() bool { return len(n.routes.Nodes()) <= 1 }, Fatal: n.fatal,
		CheckVersion: n.upgrade.CheckPeer, Listen: cfg.BootstrapExpect == 1 && cfg.FixedPeerAddr && cfg.ExpectsPeers,
	}, n.server)
	n.view = &membership.View{
		Context: n.ctx, Self: n.self, Join: cfg.Join, Registry: n.registry, Groups: n.routes, Health: n.monitor, Peers: n.peers, Log: cfg.Log,
	}
	n.departure = membership.NewDeparture(n.view, n.server, cfg.BeforeRemoval)
	n.admin = membership.NewAdmin(n.view, n.departure, n.drain.Sync, func() bool {
		meta := n.routes.Local(MetaGroup)
		return meta != nil && meta.Leads()
	}, n.server)
	n.joiner = &membership.Joiner{
		Admin: n.admin, Zone: cfg.Zone, Moved: n.dialer.Link.Moved, Upgrading: n.upgrade.Pending,
		Inviter: &membership.Inviter{
			View: n.view, BootstrapsAlone: cfg.BootstrapExpect == 1 && cfg.FixedPeerAddr, ClusterID: n.Cluster, Link: n.dialer.Link,
		},
		FeatureVersion: n.versions.Committed,
		Form: func() bootstrap.Form {
			f := bootstrap.Form{Cluster: n.Cluster(), Groups: n.InitialGroups()}
			if n.routes.Placed() {
				f.PlacedGroups = n.Groups()
			}
			return f
		},
	}
	n.server.Handle(rpc.Join, n.joiner.Serve)
}

// start opens the peer port and the files, enters a cluster and starts the hosted groups.
func (n *Node) start(ctx context.Context) (err error) {
	if n.cfg.PeerListener != nil {
		n.listener = peer.NewListener(n.cfg.PeerListener, n.dialer.Link, n.accept)
	} else if n.listener, err = peer.Listen(n.cfg.PeerAddr, n.dialer.Link, n.accept); err != nil {
		return fmt.Errorf("peer port: %w", err)
	}
	if err := n.env.Open(); err != nil {
		return err
	}
	n.listener.Serve()
	if err := n.bootstrap.Enter(ctx); err != nil {
		return err
	}
	file := n.dir.File()
	if n.cfg.Groups > file.AllGroups() {
		n.cfg.Log.Warn("the groups setting applies only to a new cluster; to change this one, run coordd cluster reshard --groups " + strconv.Itoa(n.cfg.Groups))
	}
	n.peers.Redial() // as a member from here on
	if err := readindex.AwaitLeases(ctx, n.dir, n.cfg.lease()); err != nil {
		return err
	}
	if n.routes.Grow(file.Groups); file.PlacedGroups > 0 {
		n.NotePlacement(file.PlacedGroups)
	}
	if err := n.host.openAll(file); err != nil {
		return err
	}
	return n.dir.Update(func(f *storage.NodeFile) { f.Founded = true })
}

// checkFiles refuses a group's files that do not fit what the peers know. The meta group is first.
func (n *Node) checkFiles(group uint32, found storage.State) error {
	if group == MetaGroup {
		if err := n.bootstrap.CheckPeers(cluster.Servers(found.Members)); err != nil {
			return err
		}
		if err := n.upgrade.Begin(found.Version, cluster.Servers(found.Members)); err != nil {
			return err
		}
		if err := n.host.removeUnhosted(); err != nil {
			return err
		}
	}
	return n.bootstrap.CheckLog(group, max(found.Last, found.Snapshot))
}

// yields reports whether the node should lead only if no other can. Without its directory it has no snapshot to send.
func (n *Node) yields() bool { return n.stopping.Load() || n.directory.Lost() != nil }

func (n *Node) replicas() []*replica.Replica {
	return collect(n.host, func(g *Group) *replica.Replica { return g.replica })
}

func (n *Node) leaderships() []*leadership.Group {
	return collect(n.host, func(g *Group) *leadership.Group { return g.leadership })
}

func (n *Node) registryChanged(name, value string) {
	if name == registry.PlacementName && value != "" {
		n.NotePlacement(n.registry.Placement().Groups)
	}
	if id, ok := strings.CutPrefix(name, registry.NodePrefix); ok && value != "" {
		m, _ := n.registry.Member(id)
		n.dialer.Link.Moved(id, m.PeerAddr)
	}
	if id, ok := strings.CutPrefix(name, registry.GonePrefix); ok && value == "" {
		n.dialer.Link.Moved(id, "")
	}
	if rest, ok := strings.CutPrefix(name, registry.MetaPrefix); ok && n.cfg.OnMeta != nil {
		n.cfg.OnMeta(rest, value)
	}
	// A node that restarts while group 0 has no leader applies only its snapshot. With a
	// placement the data groups may be up then, and need a recent registry.
	if g := n.Group(MetaGroup); g != nil && n.routes.Placed() {
		g.snapshots.Wanted.Notify()
	}
}

func (n *Node) surveyed(s monitor.Survey) {
	for _, a := range s {
		if a.Supported == 0 {
			n.bootstrap.Introduce(a.Node.PeerAddr)
		}
	}
	for _, g := range n.host.all() {
		g.time.Surveyed.Notify()
	}
}
