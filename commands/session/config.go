package session

import (
	"context"
	"errors"
	"time"

	"coordd/commands"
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
	// Read is ReadIndex for what clients read: it may be set to be content with less.
	Read(ctx context.Context) (nowMillis int64, err error)
	// Now is this node's idea of that time.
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

	// Blocker carries out commands that may wait for keys; nil means that none
	// ever waits.
	Blocker Blocker

	// Leases is required if Table has LEASE, and Changes if it has CHANGES.
	Leases  Leases
	Changes Changes

	// Leave ends what features hold for a connection (its subscriptions): it has
	// ended, or else said RESET, and waits. nil: nothing.
	Leave func(c *commands.Client, ended bool)
	// Ahead is the word of the log that lets a client listen from its place in a
	// transaction on, where SUBSCRIBE and its like stand; nil: none. author is the
	// client's for EXEC, group an index into Groups.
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
	// Observer is told what the sessions do; nil means that nobody looks.
	Observer Observer
	// Pauses is CLIENT PAUSE; nil means that there is none.
	Pauses *Pauses
	// ReadOnlyScript reports whether an EVAL, EVALSHA or FCALL has the no-writes flag and
	// so runs during CLIENT PAUSE WRITE. It is optional.
	ReadOnlyScript func(spec *commands.Spec, args []string) bool

	// Looping marks a context of what a client in a loop asks: the log may answer it
	// together with what others like it ask. nil: it makes no difference.
	Looping func(context.Context) context.Context

	// Renewal marks the context of a proposal that renews a lock or lease. It is optional.
	Renewal func(context.Context) context.Context
	// Batches reports whether the cluster has feature version 3, and so takes a pipeline as one
	// log command (commands.BatchHeader). nil means that it does not.
	Batches func() bool
	// Budget returns the memory that one request may use, in bytes. It is optional.
	Budget func() int
	// CheckMemory brings Full up to date after a write has added much data. It is optional,
	// and must not block.
	CheckMemory func()
	// Runaways holds back scripts that have exceeded a limit. It is optional.
	Runaways *runaway.Guard

	// Readers marks the context of a read confirmation that n clients share. It is optional.
	Readers func(ctx context.Context, n int) context.Context

	// Unavailable is the error by which a Log says that nothing was changed.
	Unavailable error
	// RequestTimeout bounds how long a run of commands waits for its groups.
	// Clients see a pause of up to this while a leader is elected, and then an
	// error.
	RequestTimeout time.Duration
	// MaxCommand is the largest command (commands.EncodeCommand) that clients may
	// send. The log must take some more: a command may stand behind its author's name.
	MaxCommand int

	// Users says who clients are and what they may do.
	Users Users
	// Abreast returns when this node knows all that was decided about users until a
	// moment ago, or why it can not; nil: it always does.
	Abreast func(ctx context.Context) error
	// ConfirmUsers is Abreast for the commands of one group. If it is set, Abreast is ignored.
	ConfirmUsers func(ctx context.Context, group int) error
	// Protected tells whether only clients of this machine are let in: no password
	// is asked for. nil: nobody is turned away.
	Protected func() bool
	// Full tells whether memory is short, so that what makes it grow is refused. It
	// is asked for every command that might. nil: it never is.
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
	// Ready tells whether the node can serve data yet.
	Ready func() bool
	// RequireFeatureVersion returns why the cluster has not reached a feature version,
	// or nil. A nil function allows every command.
	RequireFeatureVersion func(version int) error
}

// Users says who clients are and what they may do (commands.Client.Judge). It may
// change at any time.
type Users interface {
	// Open tells whether clients are let in without a password.
	Open() bool
	// Enter makes a connection, which is in Config.Clients, one of the user that
	// all are at first.
	Enter(c *commands.Client)
	// Denied notes that a command of a client was refused, in MULTI or outside.
	Denied(c *commands.Client, multi bool, user string, why commands.Denial)
	// Origin says by which name the log knows this start of this node.
	Origin() string
}

// Tracker tells clients when keys change that they may have cached.
type Tracker interface {
	// Reading tells that a command of a client, by its number, is about to read the
	// values of keys; cached says that it will be told when they change.
	Reading(c *commands.Client, number uint64, keys []string, cached bool)
	// Sent tells that all has been sent that Reading announced.
	Sent(c *commands.Client)
	// Unsent tells that nothing will be sent of what Reading announced.
	Unsent(c *commands.Client)
}

// ScriptTracker is a Tracker that learns from a script which keys it has read. Other trackers
// are told of the keys that it declares.
type ScriptTracker interface {
	// Scripting is Reading for a command with scripts.
	Scripting(c *commands.Client, number uint64, cached bool)
	// ScriptRead takes the keys of a script that has run outside the log.
	ScriptRead(commands.ScriptReads)
}

// Invalidations lets a write wait until the node's clients have been told of it.
type Invalidations interface {
	// Active reports whether any client tracks.
	Active() bool
	// AwaitSent returns when the invalidations of what this node has applied have been sent.
	AwaitSent()
}

// Blocker carries out the commands that wait until keys are there (BLPOP ...).
type Blocker interface {
	// Blocks tells whether this command may wait: XREAD does only with BLOCK.
	Blocks(spec *commands.Spec, args []string) bool
	// Block carries it out on a group (an index into Config.Groups) and a database,
	// and waits as long as it takes. args may be signed (commands.By). gone returns a channel that is closed when
	// the connection has ended; asking costs a goroutine. again is called before
	// the keys are looked at once more. An error is the Log's.
	Block(c *commands.Client, group, db int, spec *commands.Spec, args []string, gone func() <-chan struct{}, again func()) (resp.Reply, error)
}

// Validate says what is missing or senseless.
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
	case c.Unavailable == nil:
		return errors.New("session: Unavailable must be set")
	case c.RequestTimeout <= 0:
		return errors.New("session: RequestTimeout must be positive")
	case c.MaxCommand <= 0:
		return errors.New("session: MaxCommand must be positive")
	}
	return nil
}
