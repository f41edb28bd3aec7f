package raftfsm

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"

	"coordd/raftfsm/internal/longlock"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
	"coordd/raftfsm/peer"
)

// Config is what a node needs to take part in a cluster.
type Config struct {
	Dir           string // data folder; made if absent, held by one process at a time
	PeerAddr      string // HOST:PORT to listen on for other nodes
	PeerAdvertise string // HOST:PORT at which other nodes reach it; resolved at each dial
	ClientAddr    string // HOST:PORT told to clients
	TLSPort       int    // told to clients that speak TLS, on the same host; 0: none
	Groups        int    // Raft groups for keys, when the cluster is bootstrapped; 1..64
	Zone          string // the failure domain of this node; may be empty

	// PeerListener, if not nil, is used instead of listening on PeerAddr. The node owns
	// it: Close closes it, and so does an Open that fails.
	PeerListener net.Listener

	BootstrapExpect int      // nodes that found the cluster together; 1: this one alone; 0: it joins one that exists
	Join            []string // peer addresses of nodes to found a cluster with, or to join

	// SelfRepair lets a node on an empty directory replace the member at its peer address,
	// once that member is gone and every group has a quorum without it.
	SelfRepair bool

	// Proof is how nodes prove to one another that they belong together; nil: they
	// do not, and whoever reaches the peer port may do everything.
	Proof *peer.Proof

	RaftLog string    // "wal" or "bolt"
	Reads   ReadLevel // the same on all nodes

	HeartbeatTimeout time.Duration // without a word from the leader for so long (to twice that), elect
	ElectionTimeout  time.Duration // the same for a candidate; not below HeartbeatTimeout
	SnapshotEntries  int64         // log entries after which a snapshot is taken
	SnapshotBytes    int64         // bytes of log after which a snapshot is taken

	// SnapshotApplyTime is the time spent applying entries after which a snapshot is taken, which
	// bounds the replay at the next start. A large state takes longer. 0 means no limit.
	SnapshotApplyTime time.Duration

	// DiskReserve, if not nil, returns the bytes of disk space to keep free, or 0 for the
	// default. The node then reports Disk, and compacts its logs early when space is short
	// and for Idle groups.
	DiskReserve func() int64

	// MaxFeatureVersion keeps the cluster from raising its feature version above this
	// value, so that nodes can return to an older binary. 0 means no limit.
	MaxFeatureVersion int

	// Queries are the handlers for other nodes' QueryPeers calls, by name.
	Queries map[string]QueryHandler

	// GroupCalls are the handlers for Route.Call, by name.
	GroupCalls map[string]GroupCall

	// OnMeta, if not nil, is called after a value of Node.Meta has changed ("" if it was
	// removed), and for every name after a snapshot is restored. It runs in the meta group's
	// apply, possibly before Open returns, and must not wait for that group.
	OnMeta func(name, value string)

	// OnPlacement, if not nil, is called like OnMeta when the node learns of a placement of
	// so many data groups. Their routes exist by then.
	OnPlacement func(groups int)

	// Idle, if not nil, reports whether a data group holds nothing and is not about to. Such
	// a group does its periodic work less often. While it has no quorum, nodes are drained,
	// removed and replaced without it. Idle is called often, possibly before Open returns.
	Idle func(group uint32) bool

	// DropMachine, if not nil, is called after a replica that moved elsewhere has closed.
	DropMachine func(group uint32)
	// NewMachine makes the empty state for each replica of a data group that is opened. It is
	// told Node.InitialGroups, since entries are applied before Open returns.
	NewMachine func(group uint32, groups int) Machine
	// Fatal is called at most once, after an unrecoverable error has stopped the node: it
	// no longer votes, acknowledges, applies or serves anything. Fatal may exit the
	// process or return, but must not wait for Close. If it is called during Open, Open
	// fails with the same error.
	Fatal func(error)
	// Log takes what an operator should know; raft's own log goes there too, from
	// level Warn on.
	Log *slog.Logger

	// Tests replace parts of the machine with these. They are nil otherwise.
	breakLog        func(group uint32, s storage.Backend) storage.Backend
	beforeVoteWrite func()
	dial            peer.DialFunc
	clock           timeSource
}

// Node is this process's part in a cluster: the peer port, the stores and all groups.
type Node struct {
	cfg   Config
	log   *slog.Logger
	hclog hclog.Logger
	id    string

	folder        *storage.Dir
	stable        *storage.StableDB
	journal       *storage.Journal
	shared        *transport.Shared
	link          *peer.Link
	listener      *peer.Listener
	caller        *peer.Caller
	groupCaller   *peer.Caller // for Route.Call, whose volume must not delay read confirmation
	confirmer     *confirmer
	registry      *registry
	contacts      contacts
	inbound       inboundPeers
	witness       witness
	discovery     discovery
	drainFile     drainFile
	disk          diskMonitor
	idle          idleGroups
	broadcasts    broadcasts
	lastSurvey    atomic.Pointer[survey]
	lastPlacement atomic.Pointer[parsedPlacement]
	maxFeature    atomic.Int64         // see Config.MaxFeatureVersion
	reached       map[uint32]testimony // what others remember of this node, by group; while it starts

	entryCaller, heartbeatCaller *peer.Caller // for shared; entries must not delay heartbeats

	boot  string // made at each start
	start uint64 // which start of this node it is: 1, 2, ...

	fatalOnce sync.Once
	fatalErr  atomic.Pointer[error]
	failed    chan struct{} // closed once fatalErr is set

	admitting longlock.Mutex // held from the check of a removal or drain until it is in the registry
	left      chan struct{}  // see Left

	routes   atomic.Pointer[[]*Route] // by group; nil until the node belongs to a cluster
	growing  sync.Mutex               // held while routes are added or closed
	hosting  longlock.Mutex           // held while a replica is created or deleted
	placed   atomic.Bool              // the cluster is known to have a placement
	rehost   chan struct{}            // capacity 1: a replica may have to be created or deleted
	rerouted chan struct{}            // capacity 1: a route may have lost its leader

	mu      sync.RWMutex // guards cluster and folder.Node
	cluster string

	ctx    context.Context // ends with Close
	cancel context.CancelFunc
	wg     sync.WaitGroup // the node's own goroutines
}

// Open starts the node. It returns once the node belongs to a cluster and its
// groups run, which on a fresh folder with Join may mean waiting for others
// until ctx ends. It does not wait for a leader (WaitReady does).
func Open(ctx context.Context, cfg Config) (*Node, error) {
	f, err := storage.OpenDir(cfg.Dir)
	if err != nil {
		if cfg.PeerListener != nil {
			err = errors.Join(err, cfg.PeerListener.Close())
		}
		return nil, err
	}
	if cfg.clock == nil {
		cfg.clock = systemClock{time.Now()}
	}
	n := &Node{cfg: cfg, log: cfg.Log, id: f.Node.ID, boot: storage.NewID(), start: f.Node.Starts, folder: f, cluster: f.Node.Cluster}
	n.ctx, n.cancel = context.WithCancel(context.Background())
	n.hclog = newRaftLogger(cfg.Log, n.ctx.Done())
	n.link = peer.NewLink(cfg.Proof, cfg.Log)
	if cfg.dial != nil {
		n.link.Connect = cfg.dial
	}
	n.caller = peer.NewCaller(n.link, n.identity)
	n.groupCaller = peer.NewCaller(n.link, n.identity)
	n.entryCaller, n.heartbeatCaller = peer.NewCaller(n.link, n.identity), peer.NewCaller(n.link, n.identity)
	n.shared = transport.NewShared(appendCall(n.entryCaller), appendCall(n.heartbeatCaller), cfg.HeartbeatTimeout)
	n.confirmer = newConfirmer(n)
	n.idle = cfg.Idle
	n.disk = diskMonitor{dir: cfg.Dir, log: cfg.Log, reserve: cfg.DiskReserve, idle: n.idle, groups: n.allGroups}
	n.registry = newRegistry()
	n.registry.changed = n.registryChanged
	n.loadDrainFile()
	n.left, n.failed = make(chan struct{}), make(chan struct{})
	n.rehost, n.rerouted = make(chan struct{}, 1), make(chan struct{}, 1)
	n.SetMaxFeatureVersion(cfg.MaxFeatureVersion)
	n.reached = map[uint32]testimony{}
	if cfg.PeerListener != nil {
		n.listener = peer.NewListener(cfg.PeerListener, n.link, n.accept)
	} else if n.listener, err = peer.Listen(cfg.PeerAddr, n.link, n.accept); err != nil {
		return nil, errors.Join(fmt.Errorf("peer port: %w", err), n.Close())
	}
	if n.stable, err = storage.OpenStable(cfg.Dir, f.Node.Founded); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	if err := n.openJournal(); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	n.listener.Serve()
	err = n.enter(ctx)
	if err = cmp.Or(n.failure(), err); err != nil {
		return nil, errors.Join(err, n.Close())
	}
	n.goFunc(func() { n.journal.Run(n.ctx.Done()) })
	n.disk.start(n.ctx, n.goFunc)
	n.goFunc(n.enableJournalWhenUseful)
	n.goFunc(n.keepMembership)
	n.goFunc(n.keepReplicas)
	n.goFunc(n.watchRemoval)
	n.goFunc(n.enforceDrain)
	n.goFunc(n.keepAgreement)
	n.goFunc(n.keepSurveying)
	n.goFunc(n.keepVigil)
	n.goFunc(n.watchEvents)
	return n, nil
}

func (n *Node) goFunc(f func()) {
	n.wg.Add(1)
	go func() {
		defer n.wg.Done()
		f()
	}()
}

// ID is this node's id: 40 hexadecimal digits, made once and kept in its folder.
func (n *Node) ID() string { return n.id }

// Start tells which start of this node it is: 1, 2, ...
func (n *Node) Start() uint64 { return n.start }

// Cluster is the id of the cluster that the node belongs to.
func (n *Node) Cluster() string {
	n.mu.RLock()
	defer n.mu.RUnlock()
	return n.cluster
}

// Group returns this node's replica of a group, or nil if it has none. With a placement, a
// replica appears once it has caught up, and its reads fail with ErrUnavailable once it has
// moved elsewhere. Every node hosts the meta group.
func (n *Node) Group(id uint32) *Group {
	if r := n.Route(id); r != nil {
		return r.local()
	}
	return nil
}

// Groups is how many groups hold keys, on any node: their ids are 1..Groups. It never decreases.
func (n *Node) Groups() int { return len(n.allRoutes()) - 1 }

func (n *Node) identity() peer.Identity {
	return peer.Identity{Cluster: n.Cluster(), Node: n.id}
}

// accept takes a connection on the peer port.
func (n *Node) accept(conn net.Conn, p peer.Preamble) error {
	n.noteCluster(p.From.Cluster, "")
	other := fmt.Errorf("this is node %q, not %q", n.id, p.To)
	if p.Kind == peer.Calls {
		if p.To != "" && p.To != n.id {
			return other
		}
		n.goFunc(func() { n.serveCalls(conn, p.From) })
		return nil
	}
	if c := n.Cluster(); p.From.Cluster != c || c == "" {
		return fmt.Errorf("this node belongs to cluster %q, not %q", c, p.From.Cluster)
	}
	if p.To != n.id {
		return other
	}
	g := n.replica(p.Group)
	switch {
	case g == nil:
		return fmt.Errorf("this node has no group %d yet", p.Group)
	case p.Kind == peer.Raft:
		return g.trans.Accept(conn)
	case p.Kind == peer.Forward:
		n.goFunc(func() { g.serveForward(conn, p.From.Node) })
		return nil
	case p.Kind == peer.Renewals:
		n.goFunc(func() { g.serveForward(conn, p.From.Node+renewalSuffix) })
		return nil
	}
	return fmt.Errorf("unknown kind of connection %q", byte(p.Kind))
}
