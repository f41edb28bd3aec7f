package session

import (
	"context"
	"fmt"
	"log/slog"
	"reflect"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/frontend/block"
	"coordd/frontend/crossgroup"
	"coordd/frontend/session/internal/caching"
	"coordd/frontend/session/internal/failure"
	"coordd/frontend/session/internal/ordering"
	"coordd/frontend/session/internal/stats"
	"coordd/frontend/shard"
	"coordd/internal/runaway"
	"coordd/resp"
)

// Node is the rest of the server as its sessions see it. All fields are required, and all methods must be
// safe for concurrent use. Group indexes refer to Cluster.
type Node struct {
	Table    *commands.Table
	Clients  *Clients
	Pauses   *Pauses
	Runaways *runaway.Guard

	Cluster     shard.Cluster
	Replication Replication
	Quorum      Quorum
	Topology    Topology
	Ports       Ports
	Users       Access
	Memory      Memory

	// The features that sessions take part in.
	Transactions Coordinator
	Evictor      Evictor
	PubSub       PubSub
	Tracker      Caching
	Waiters      Waiters
	Scripts      Scripts
	Leases       Leases
	Changes      Changes
	Observer     Recorder

	// Log gets the actions of operators.
	Log *slog.Logger

	// Redirects sends clients to the node that Topology.Redirect names.
	Redirects bool
	// Unavailable is the error by which a group reports that nothing was changed.
	Unavailable error
	// RequestTimeout bounds how long a request waits for its groups, as during an election.
	RequestTimeout time.Duration
	// StaleReads says that all clients accept old answers, as after READONLY.
	StaleReads bool
	// MaxCommand is the largest command (core.EncodeCommand) that clients may send. The log
	// must accept somewhat more, for the wrappers of commands.Request.
	MaxCommand int
	// Stopped is closed when the node stops. It ends work that outlasts a connection.
	Stopped <-chan struct{}
}

func (n *Node) validate() error {
	for field, v := range reflect.ValueOf(*n).Fields() {
		missing, negative := v.IsZero() && v.Kind() != reflect.Bool, v.CanInt() && v.Int() < 0
		if missing || negative {
			return fmt.Errorf("session: Node.%s is missing or invalid", field.Name)
		}
	}
	return nil
}

// Replication reports what the groups' logs accept, and marks requests for their scheduling.
type Replication interface {
	// HasLeader lets commands without keys avoid a group that stays down.
	HasLeader(group int) bool
	// CommittedFeatureVersion returns the highest version for which RequireFeatureVersion does not wait.
	CommittedFeatureVersion() int
	// RequireFeatureVersion returns why the cluster has not reached a version, or nil.
	RequireFeatureVersion(version int) error

	// Looping marks the context of a closed-loop client, whose requests the log may batch.
	Looping(ctx context.Context) context.Context
	// Readers marks the context of a read confirmation that n clients share.
	Readers(ctx context.Context, n int) context.Context
	// MaxLag marks the context of a read confirmation that waits only so long for the local replica to catch up.
	MaxLag(ctx context.Context, lag time.Duration) context.Context
}

// Quorum explains the failures of requests.
type Quorum interface {
	// LostQuorum returns a clause for an error reply if the node knows that a group has no quorum, or else "".
	LostQuorum() string
}

// Topology is the cluster as Redis Cluster clients see it.
type Topology interface {
	// Redirect returns the address (HOST:PORT) of the node that serves a slot, or "" for this one.
	Redirect(slot uint16, tls bool) string
	// ScopeFor returns the scope of a new connection, or nil for the whole cluster.
	ScopeFor(localAddr string, tls bool) core.Scope
}

// Ports tells a node's client ports apart.
type Ports interface {
	// IsSentinelPort reports whether a connection with this local address is on a Sentinel port.
	IsSentinelPort(localAddr string) bool
}

// Access authenticates clients and sets their permissions (core.Client.Judge), which may change
// at any time.
type Access interface {
	// Open reports whether clients need no password.
	Open() bool
	// Enter assigns a connection, which is in Node.Clients, to the default user.
	Enter(c *core.Client)
	// Denied records that a command was refused, inside MULTI or not.
	Denied(c *core.Client, multi bool, user string, why core.Denial)
	// Origin returns the name of this process in the log.
	Origin() string
	// Confirm returns nil once this node's users are up to date for a write to a group.
	Confirm(ctx context.Context, group int) error
	// Protected reports whether protected mode admits only local clients.
	Protected() bool
}

// Memory reports the memory and disk limits. Only Refresh may block, and Full while
// Evictor.Stuck. The group of a command without keys is negative.
type Memory interface {
	// Budget returns the memory that one request may use, in bytes.
	Budget() int
	// Full reports whether the nodes that host a group are above maxmemory.
	Full(group int) bool
	// Shortage returns what else they have run out of.
	Shortage(group int) core.Shortage
	// Refresh brings Full up to date after a write has added much data.
	Refresh()
}

// Coordinator runs commands on the keys of several groups.
type Coordinator interface {
	// PipelineOrder reports whether a pipeline takes effect in order across groups.
	PipelineOrder() bool
	// Run, RunPipeline, Await and WhileLed are those of crossgroup.Coordinator.
	Run(ctx context.Context, r crossgroup.Request) (crossgroup.Result, error)
	RunPipeline(ctx context.Context, p crossgroup.Pipeline) (crossgroup.Result, error)
	Await(ctx context.Context, since time.Time, groups core.GroupSet, names ...string) (crossgroup.Place, error)
	WhileLed(ctx context.Context, groups core.GroupSet) (context.Context, context.CancelFunc)
}

// PubSub is the node's subscribers. *pubsub.Hub implements it.
type PubSub interface {
	ordering.Subscriptions
	// Defer makes a client's subscription commands return before they commit.
	Defer(c *core.Client)
	// Finish ends Defer and waits for those commands.
	Finish(c *core.Client)
	// Ahead returns the internal command, if any, that starts a queued subscription at its position
	// in a transaction. author is that of EXEC.
	Ahead(c *core.Client, group int, author string, spec *core.Spec, args []string) []string
	// Delivered returns when the messages that this node has applied have been pushed.
	Delivered()
	// LocalReply answers PUBSUB for a connection with a scope.
	LocalReply(spec *core.Spec, args []string) resp.Reply
	// UnsubscribeAll begins to end a client's subscriptions. wait returns when it has been pushed every
	// message that was counted for it, or when ctx ends.
	UnsubscribeAll(c *core.Client) (wait func(ctx context.Context))
	// Leave ends the subscriptions of a connection that has closed or sent RESET.
	Leave(c *core.Client, closed bool)
}

// Caching is client-side caching. *tracking.Tracker implements it.
type Caching interface {
	caching.Tracker
	// Active reports whether any client tracks.
	Active() bool
	// AwaitSent returns when the invalidations of what this node has applied have been sent.
	AwaitSent()
	// Leave ends the tracking of a connection that has closed or sent RESET.
	Leave(c *core.Client)
}

// Waiters runs the commands that wait for keys, such as BLPOP. *block.Blocker implements it.
type Waiters interface {
	// Blocks reports whether a command may wait. XREAD does only with BLOCK.
	Blocks(spec *core.Spec, args []string) bool
	// Wait runs it, and waits as long as it takes.
	Wait(block.Request) block.Outcome
	// Flush puts the blocking reads that have begun ahead of later proposals.
	Flush()
}

// Scripts looks up stored scripts and functions.
type Scripts interface {
	// ReadOnlyScript reports whether an EVAL, EVALSHA or FCALL has the no-writes flag, and so runs
	// during CLIENT PAUSE WRITE.
	ReadOnlyScript(spec *core.Spec, args []string) bool
}

// Recorder observes commands, including the calls of scripts. *observe.Recorder implements it.
type Recorder interface {
	stats.Observer
	// Origin returns the name under which apply reports the calls of this node's scripts, or ""
	// if it should not.
	Origin() string
}

// Evictor is the part of key eviction that sessions take part in. *evict.Evictor implements it.
type Evictor interface {
	// Stuck reports whether eviction cannot free memory, so that the memory check of a write may wait.
	Stuck() bool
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
	// request to the groups, and gone is as in block.Request. An error is a group's.
	Changes(c *core.Client, db int, spec *core.Spec, args []string, timeout func() context.Context, gone func() <-chan struct{}) ([]byte, error)
}

func (n *Node) failures() failure.Classifier {
	return failure.Classifier{Unavailable: n.Unavailable, Timeout: n.RequestTimeout, Quorum: n.Quorum}
}
