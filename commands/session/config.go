package session

import (
	"context"
	"errors"
	"time"

	"coordd/commands"
	"coordd/commands/crossgroup"
	"coordd/commands/session/internal/caching"
	"coordd/commands/session/internal/failure"
	"coordd/commands/session/internal/stats"
	"coordd/commands/shard"
	"coordd/internal/runaway"
	"coordd/resp"
)

// Log is the log of one group, as this node reaches it. Its methods are safe
// for many goroutines and return soon after ctx ends.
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
type Group struct {
	Log    Log
	Engine *commands.Engine
}

// Config is what all sessions of a node share. It must not be changed once it
// has been given to New.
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

// Users authenticates clients and sets their permissions (commands.Client.Judge), which may change
// at any time.
type Users interface {
	// Open reports whether clients need no password.
	Open() bool
	// Enter assigns a connection, which is in Config.Clients, to the default user.
	Enter(c *commands.Client)
	// Denied records that a command was refused, inside MULTI or not.
	Denied(c *commands.Client, multi bool, user string, why commands.Denial)
	// Origin returns the name of this process in the log.
	Origin() string
}

// Tracker notifies clients when keys change that they may have cached.
type Tracker = caching.Tracker

// ScriptTracker is a Tracker that learns from a script which keys it has read.
type ScriptTracker = caching.ScriptTracker

// Observer receives what the sessions of a node do, for INFO, SLOWLOG, LATENCY and MONITOR.
type Observer = stats.Observer

// Subscriptions is what sessions need to order subscription changes with the commands of
// other connections. *pubsub.Hub implements it.
type Subscriptions interface {
	// Defer makes a client's subscription commands return before they commit.
	Defer(c *commands.Client)
	// Finish ends Defer and waits for those commands.
	Finish(c *commands.Client)
	// Flush queues all changes made so far ahead of later proposals.
	Flush()
	// Sync waits until all changes made so far have committed, or ctx ends.
	Sync(ctx context.Context)
	// EventsEnabled reports whether writes publish keyspace events.
	EventsEnabled() bool
}

// Evictor is the part of key eviction that sessions take part in.
type Evictor interface {
	// Behind reports whether writers are outpacing eviction.
	Behind() bool
	// Throttle waits, for a bounded time, while Behind holds.
	Throttle()
	// Annotate wraps a command for a group's log with node-local facts about key usage.
	// group is nil if this node has no replica.
	Annotate(group *commands.Engine, db int, noTouch bool, args []string) []string
}

// Changes serves the change feed.
type Changes interface {
	// Changes runs CHANGES, which may block, and returns its reply in resp.Wire form. timeout bounds each
	// request to the groups, and gone is as for Blocker. An error is a group's.
	Changes(c *commands.Client, db int, spec *commands.Spec, args []string, timeout func() context.Context, gone func() <-chan struct{}) ([]byte, error)
}

// Invalidations lets a write wait until the node's clients have been sent its invalidations.
type Invalidations interface {
	// Active reports whether any client tracks.
	Active() bool
	// AwaitSent returns when the invalidations of what this node has applied have been sent.
	AwaitSent()
}

// Blocker runs the commands that wait for keys, such as BLPOP.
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

func (c *Config) failures() failure.Classifier {
	return failure.Classifier{Unavailable: c.Unavailable, Timeout: c.RequestTimeout}
}

// monitor returns the function that feeds MONITOR, or nil.
func (c *Config) monitor() func(*commands.Client, int, *commands.Spec, []string) {
	if c.Observer == nil {
		return nil
	}
	return c.Observer.Monitor()
}
