package session

import (
	"cmp"
	"context"
	"errors"
	"time"

	"coordd/commands"
	"coordd/frontend/block"
	"coordd/frontend/crossgroup"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/shard"
	"coordd/internal/runaway"
	"coordd/resp"
	"coordd/store"
)

// Log is the log of one group, as this node reaches it. Its methods are safe
// for many goroutines and return soon after ctx ends.
//
// Deprecated: Use shard.Group.
type Log interface {
	// Propose commits cmds (commands.EncodeCommand), in order, and returns their
	// replies, one each, in resp.Wire form. cmds and the bytes in it belong to
	// the log from then on. An error that is Config.Unavailable says that nothing
	// was or will be applied; after any other the outcome is not known.
	Propose(ctx context.Context, cmds [][]byte) (replies [][]byte, err error)
	// ReadIndex returns when this node's engine holds everything that was
	// acknowledged before the call, with the leader's time in ms since 1970.
	ReadIndex(ctx context.Context) (nowMillis int64, err error)
	// Read is ReadIndex for client reads, at the configured read consistency.
	Read(ctx context.Context) (nowMillis int64, err error)
	// Now estimates that time.
	Now() int64
}

// Group is one group of keys: its log, and this node's copy of its state.
//
// Deprecated: Use shard.Local.
type Group struct {
	Log    Log
	Engine *commands.Engine
}

// Config is what all sessions of a node share. It must not be changed once it
// has been given to New.
//
// Deprecated: Use Node.
type Config struct {
	Table   *commands.Table
	Clients *Clients

	// Cluster is the data groups and the slot map. If it is set, Groups and Owner are
	// ignored, and every group index refers to it.
	Cluster shard.Cluster
	// HasLeader reports whether a group has a leader. It is optional, and lets commands
	// without keys avoid a group that stays down.
	HasLeader func(group int) bool

	// Groups are the groups of keys, at least one, if there is no Cluster.
	Groups []Group
	// Owner maps a slot (0..16383) to an index into Groups. It must be pure and
	// is not asked when there is but one group.
	Owner func(slot uint16) int

	// Redirect gives the address (HOST:PORT) of the node that clients should ask for
	// keys of a slot, "" if that is this one, and where it speaks TLS if the client
	// does. nil: clients are never sent elsewhere.
	Redirect func(slot uint16, tls bool) string
	// Scope returns the scope of a new connection, or nil for the whole cluster. It is
	// optional, and requires LocalPubSub, which answers PUBSUB for scoped connections.
	Scope       func(localAddr string, tls bool) commands.Scope
	LocalPubSub func(spec *commands.Spec, args []string) resp.Reply

	// Transactions runs commands on the keys of several groups. It is optional, and requires Batches.
	// Without either they fail with CROSSSLOT.
	Transactions *crossgroup.Coordinator
	// PipelineOrder reports whether a pipeline takes effect in order across groups, for the clients that
	// can use Transactions. nil means that it does not.
	PipelineOrder func() bool

	// Blocker is optional. Without it no command waits.
	Blocker Blocker

	// Leases is required if Table has LEASE, and Changes if it has CHANGES.
	Leases  Leases
	Changes Changes

	// Leave ends the subscriptions and tracking of a connection that has ended or sent RESET.
	// It is optional.
	Leave func(c *commands.Client, ended bool)
	// Ahead returns the internal command, if any, that starts a queued subscription at its position
	// in a transaction. author is that of EXEC. It is optional.
	Ahead func(c *commands.Client, group int, author string, spec *commands.Spec, args []string) []string
	// Delivered returns when what this node has applied so far has been pushed to
	// its subscribers. nil: there are none.
	Delivered func()
	// Invalidations, if set, are sent before the reply to the write that causes them.
	Invalidations Invalidations
	// Subscriptions orders subscription changes across connections. If it is nil, only a
	// reply establishes order.
	Subscriptions Subscriptions

	// Tracker is client-side caching; nil means that no client tracks.
	Tracker Tracker
	// Observer is optional.
	Observer Observer
	// Pauses is CLIENT PAUSE; nil means that there is none.
	Pauses *Pauses
	// ReadOnlyScript reports whether an EVAL, EVALSHA or FCALL has the no-writes flag and
	// so runs during CLIENT PAUSE WRITE. It is optional.
	ReadOnlyScript func(spec *commands.Spec, args []string) bool

	// Looping marks the context of a closed-loop client, whose requests the log may batch. It is optional.
	Looping func(context.Context) context.Context

	// Renewal marks the context of a proposal that renews a lock or lease. It is optional.
	Renewal func(context.Context) context.Context
	// Batches reports whether the cluster has feature version 3, and so takes a pipeline as one
	// log command (commands.BatchHeader). nil means that it does not.
	Batches func() bool
	// ConfirmBatches returns once Batches is no longer false just because the node has restarted. It is optional.
	ConfirmBatches func() error
	// Budget returns the memory that one request may use, in bytes. It is optional.
	Budget func() int
	// CheckMemory brings Full up to date after a write has added much data. It is optional,
	// and must not block.
	CheckMemory func()
	// Runaways holds back scripts that have exceeded a limit. It is optional.
	Runaways *runaway.Guard

	// Readers marks the context of a read confirmation that n clients share. It is optional.
	Readers func(ctx context.Context, n int) context.Context

	// Unavailable is the error by which a Log reports that nothing was changed.
	Unavailable error
	// RequestTimeout bounds how long a run waits for its groups, as during an election.
	RequestTimeout time.Duration
	// MaxCommand is the largest command (commands.EncodeCommand) that clients may send. The log
	// must accept somewhat more, for the wrappers of commands.Request.
	MaxCommand int

	Users Users
	// Abreast returns when this node's users are up to date, or else an error. It is optional.
	Abreast func(ctx context.Context) error
	// ConfirmUsers is Abreast for the commands of one group. If it is set, Abreast is ignored.
	ConfirmUsers func(ctx context.Context, group int) error
	// Protected reports whether protected mode admits only local clients. It is optional.
	Protected func() bool
	// Full reports whether the node is above maxmemory. It is optional, and is called for every
	// command that may add data.
	Full func() bool
	// GroupFull is Full for the nodes that host one group. If it is set, Full decides only
	// for commands without keys.
	GroupFull func(group int) bool
	// Shortage returns what else the nodes that host a group have run out of; for a negative
	// group, any node. It must not block. It is optional, and requires FeatureVersion.
	Shortage func(group int) commands.Shortage
	// FeatureVersion returns a version that the cluster has reached, without waiting.
	FeatureVersion func() int
	// Evictor is key eviction; nil means that there is none.
	Evictor Evictor
	// Ready reports whether the node can serve data yet.
	Ready func() bool
	// RequireFeatureVersion returns why the cluster has not reached a feature version,
	// or nil. A nil function allows every command.
	RequireFeatureVersion func(version int) error
}

// Blocker runs the commands that wait for keys, such as BLPOP.
//
// Deprecated: Use Waiters.
type Blocker interface {
	// Blocks reports whether a command may wait. XREAD does only with BLOCK.
	Blocks(spec *commands.Spec, args []string) bool
	// Block runs it on a group and a database, and waits as long as it takes. args may be wrapped
	// (commands.Request). gone returns a channel that is closed when the connection ends; calling
	// it costs a goroutine. again is called before the keys are read once more. An error is the Log's.
	Block(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again func()) (resp.Reply, error)
}

// Validate reports a missing or invalid field.
func (c *Config) Validate() error {
	switch {
	case c.Table == nil || c.Clients == nil || c.Users == nil || c.Ready == nil:
		return errors.New("session: Table, Clients, Users and Ready must be set")
	case c.Cluster == nil && len(c.Groups) == 0:
		return errors.New("session: there must be a group")
	case c.Cluster == nil && len(c.Groups) > 1 && c.Owner == nil:
		return errors.New("session: several groups need an Owner")
	case c.Scope != nil && c.LocalPubSub == nil:
		return errors.New("session: Scope requires LocalPubSub")
	case c.Shortage != nil && c.FeatureVersion == nil:
		return errors.New("session: Shortage requires FeatureVersion")
	case c.Transactions != nil && c.Batches == nil:
		return errors.New("session: Transactions requires Batches")
	case c.Transactions != nil && c.Blocker != nil && as[Waiters](c.Blocker, nil) == nil:
		return errors.New("session: Transactions requires a Blocker that implements Waiters")
	case c.Unavailable == nil:
		return errors.New("session: Unavailable must be set")
	case c.RequestTimeout <= 0:
		return errors.New("session: RequestTimeout must be positive")
	case c.MaxCommand <= 0:
		return errors.New("session: MaxCommand must be positive")
	}
	return nil
}

// cluster returns Cluster, or its equivalent made of Groups and Owner.
func (c *Config) cluster() shard.Cluster {
	if c.Cluster != nil {
		return c.Cluster
	}
	groups := make([]shard.Group, len(c.Groups))
	for i, g := range c.Groups {
		groups[i] = shard.Local(g.Log, g.Engine)
	}
	return shard.Fixed(groups, c.Owner)
}

// New makes a Handler. The Config is checked by Validate.
//
// Deprecated: Use NewHandler.
func New(cfg Config) (*Handler, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	cfg.Cluster = cfg.cluster()
	return newHandler(cfg.node()), nil
}

// node adapts c, with defaults for its optional fields and methods.
func (c *Config) node() Node {
	var none absent
	a := configAdapter{c.Users, as[Subscriptions](c.Subscriptions, none), c}
	return Node{
		Table: c.Table, Clients: c.Clients, Pauses: cmp.Or(c.Pauses, NewPauses()), Runaways: cmp.Or(c.Runaways, runaway.NewGuard()),
		Cluster: c.Cluster, Replication: a, Topology: a, Users: a, Memory: a, PubSub: a, Scripts: a,
		Transactions: coordinatorAdapter{c.Transactions, c}, Waiters: blockerAdapter{c.Blocker}, Leases: c.Leases, Changes: c.Changes,
		Evictor:   evictorAdapter{as[Evictor](c.Evictor, none)},
		Observer:  observerAdapter{as[Observer](c.Observer, unobserved{})},
		Tracker:   trackerAdapter{as[Tracker](c.Tracker, none), as[ScriptTracker](c.Tracker, nil), as[Invalidations](c.Invalidations, none)},
		Redirects: c.Redirect != nil, Unavailable: c.Unavailable, RequestTimeout: c.RequestTimeout, MaxCommand: c.MaxCommand,
	}
}

// as returns v if it implements T, and otherwise fallback.
func as[T any](v any, fallback T) T {
	if t, ok := v.(T); ok {
		return t
	}
	return fallback
}

// absent stands in for the optional interfaces of a Config.
type absent struct{}

func (absent) Defer(*commands.Client)                           {}
func (absent) Finish(*commands.Client)                          {}
func (absent) Flush()                                           {}
func (absent) Sync(context.Context)                             {}
func (absent) EventsEnabled() bool                              { return false }
func (absent) Reading(*commands.Client, uint64, []string, bool) {}
func (absent) Sent(*commands.Client)                            {}
func (absent) Unsent(*commands.Client)                          {}
func (absent) AwaitMoves()                                      {}
func (absent) Active() bool                                     { return false }
func (absent) AwaitSent()                                       {}
func (absent) Behind() bool                                     { return false }
func (absent) Stuck() bool                                      { return false }
func (absent) Throttle()                                        {}

func (absent) Annotate(_ *commands.Engine, _ int, _ bool, args []string) []string { return args }

// configAdapter turns the functions of a Config into methods.
type configAdapter struct {
	Users
	Subscriptions
	c *Config
}

func (a configAdapter) Ready() bool              { return a.c.Ready() }
func (a configAdapter) HasLeader(group int) bool { return a.c.HasLeader == nil || a.c.HasLeader(group) }
func (a configAdapter) Batches() bool            { return a.c.Batches != nil && a.c.Batches() }
func (a configAdapter) Protected() bool          { return a.c.Protected != nil && a.c.Protected() }

func (a configAdapter) Redirect(slot uint16, tls bool) string { return a.c.Redirect(slot, tls) }

// FeatureVersion stays at 1 for a Tracker that cannot take the reads of scripts, so that it gets their declared keys.
func (a configAdapter) FeatureVersion() int {
	if _, ok := a.c.Tracker.(ScriptTracker); !ok || a.c.FeatureVersion == nil {
		return 1
	}
	return a.c.FeatureVersion()
}

func (a configAdapter) Confirm(ctx context.Context, group int) error {
	switch {
	case a.c.ConfirmUsers != nil:
		return a.c.ConfirmUsers(ctx, group)
	case a.c.Abreast != nil:
		return a.c.Abreast(ctx)
	}
	return nil
}

func (a configAdapter) Full(group int) bool {
	if a.c.GroupFull != nil && group >= 0 {
		return a.c.GroupFull(group)
	}
	return a.c.Full != nil && a.c.Full()
}

func (a configAdapter) LogsShortages() bool {
	return a.c.Shortage != nil && a.c.FeatureVersion() >= store.FeatureV3
}

func (a configAdapter) LocalReply(spec *commands.Spec, args []string) resp.Reply {
	return a.c.LocalPubSub(spec, args)
}

func (a configAdapter) RequireFeatureVersion(version int) error {
	if a.c.RequireFeatureVersion == nil {
		return nil
	}
	return a.c.RequireFeatureVersion(version)
}

func (a configAdapter) Looping(ctx context.Context) context.Context {
	if a.c.Looping == nil {
		return ctx
	}
	return a.c.Looping(ctx)
}

func (a configAdapter) Renewal(ctx context.Context) context.Context {
	if a.c.Renewal == nil {
		return ctx
	}
	return a.c.Renewal(ctx)
}

func (a configAdapter) Readers(ctx context.Context, n int) context.Context {
	if a.c.Readers == nil {
		return ctx
	}
	return a.c.Readers(ctx, n)
}

func (a configAdapter) ScopeFor(localAddr string, tls bool) commands.Scope {
	if a.c.Scope == nil {
		return nil
	}
	return a.c.Scope(localAddr, tls)
}

func (a configAdapter) Budget() int {
	if a.c.Budget == nil {
		return commands.MaxBudget
	}
	return a.c.Budget()
}

func (a configAdapter) Shortage(group int) commands.Shortage {
	if a.c.Shortage == nil {
		return 0
	}
	return a.c.Shortage(group)
}

func (a configAdapter) Refresh() {
	if a.c.CheckMemory != nil {
		a.c.CheckMemory()
	}
}

func (a configAdapter) Ahead(c *commands.Client, group int, author string, spec *commands.Spec, args []string) []string {
	if a.c.Ahead == nil {
		return nil
	}
	return a.c.Ahead(c, group, author, spec, args)
}

func (a configAdapter) Delivered() {
	if a.c.Delivered != nil {
		a.c.Delivered()
	}
}

func (a configAdapter) Leave(c *commands.Client, closed bool) {
	if a.c.Leave != nil {
		a.c.Leave(c, closed)
	}
}

func (a configAdapter) ReadOnlyScript(spec *commands.Spec, args []string) bool {
	return a.c.ReadOnlyScript != nil && a.c.ReadOnlyScript(spec, args)
}

type coordinatorAdapter struct {
	*crossgroup.Coordinator // may be nil
	c                       *Config
}

func (a coordinatorAdapter) Enabled() bool { return a.Coordinator != nil && a.c.Batches() }

func (a coordinatorAdapter) PipelineOrder() bool {
	return a.c.PipelineOrder != nil && a.c.PipelineOrder()
}

func (a coordinatorAdapter) Confirm() error {
	if a.Coordinator == nil || a.c.ConfirmBatches == nil {
		return nil
	}
	return a.c.ConfirmBatches()
}

// Await treats a held key like a moving slot if there is no Coordinator.
func (a coordinatorAdapter) Await(ctx context.Context, since time.Time, groups commands.GroupSet, names ...string) (crossgroup.Place, error) {
	if a.Coordinator != nil {
		return a.Coordinator.Await(ctx, since, groups, names...)
	}
	if ctx.Err() != nil || a.c.Cluster.AwaitMap(ctx, a.c.Cluster.Map()) != nil {
		return crossgroup.Place{}, failure.ErrMoving
	}
	return crossgroup.Place{}, nil
}

// waitWithoutBlocker is block.Blocker.Wait for other Waiters, since that released interface cannot gain the method.
func (n *Node) waitWithoutBlocker(r block.Request) block.Outcome {
	if r.Transact != nil {
		return blockOutcome(n.Waiters.BlockAcross(r.Client, r.Group, r.DB, r.Spec, r.Args, r.Gone, r.Reread, r.Queued, r.Transact))
	}
	return blockOutcome(n.Waiters.BlockNotify(r.Client, r.Group, r.DB, r.Spec, r.Args, r.Gone, r.Reread, r.Queued))
}

type blockerAdapter struct{ b Blocker } // b may be nil

type notifyingBlocker interface {
	BlockNotify(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again, queued func()) (resp.Reply, error)
	Flush()
}

func (a blockerAdapter) Blocks(spec *commands.Spec, args []string) bool {
	return a.b != nil && a.b.Blocks(spec, args)
}

func (a blockerAdapter) Flush() {
	if b, ok := a.b.(notifyingBlocker); ok {
		b.Flush()
	}
}

func (a blockerAdapter) BlockNotify(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again, queued func()) (resp.Reply, error) {
	if b, ok := a.b.(notifyingBlocker); ok {
		return b.BlockNotify(c, group, db, spec, args, gone, again, queued)
	}
	queued()
	return a.b.Block(c, group, db, spec, args, gone, again)
}

func (a blockerAdapter) BlockAcross(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again, queued func(),
	try func(args []string, last bool) (resp.Reply, error)) (resp.Reply, error) {
	return a.b.(Waiters).BlockAcross(c, group, db, spec, args, gone, again, queued, try) // see Validate
}

type evictorAdapter struct{ Evictor }

func (a evictorAdapter) Stuck() bool { return as[Eviction](a.Evictor, absent{}).Stuck() }

type observerAdapter struct{ Observer }

func (a observerAdapter) Origin() string { return as[Recorder](a.Observer, unobserved{}).Origin() }

type trackerAdapter struct {
	Tracker
	ScriptTracker // see configAdapter.FeatureVersion
	Invalidations
}

func (a trackerAdapter) AwaitMoves() { as[interface{ AwaitMoves() }](a.Tracker, absent{}).AwaitMoves() }

// Leave does nothing, because Config.Leave ends tracking too.
func (trackerAdapter) Leave(*commands.Client) {}
