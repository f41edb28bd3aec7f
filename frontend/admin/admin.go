package admin

import (
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/resp"
)

// RedisVersion is the version whose commands and replies coordd follows, as
// HELLO and INFO say it.
const RedisVersion = "7.4.0"

// Config is what the commands of this package need. All functions are called
// by many connections at once, and soon after a client has asked: they must
// not wait.
type Config struct {
	// Table returns the node's table of commands, which is made of this
	// package's rows among others.
	Table func() *commands.Table
	// Clients returns the connections that are open now, by rising id.
	Clients func() []*core.Client
	// Unblock ends the waiting of a client of this node, as if its time were over
	// or with an error, and tells whether it was waiting.
	Unblock func(client uint64, withError bool) bool
	// Users says who may log in.
	Users Users
	// AwaitUsers waits briefly if Users may be out of date. It may be nil.
	AwaitUsers func()
	// Cluster tells where this node stands among the others.
	Cluster Cluster
	// Replicas counts the copies of a client's writes besides one. It may wait for the wanted number, for at
	// most a timeout other than 0.
	Replicas func(c *core.Client, wanted int64, timeout time.Duration) (replicas int64, refusal resp.Reply)
	// Node tells what INFO shows of this process.
	Node func() Node
	// Keys counts the keys of a database, and those of them with a deadline.
	Keys func(db int) (keys, expires int)
	// Read carries out a read of data as if the client of a connection on that
	// database had sent it. It may wait for a leader.
	Read func(db int, args []string) resp.Reply
	// Control runs CLIENT KILL and PAUSE.
	Control *ClientControl
	// Statistics are those of commands.
	Statistics Statistics
	// Save takes a snapshot of every group on this node and returns when all are
	// on disk. It is called by one connection at a time.
	Save func() error
	// Stop has this node end in order, as a signal would, and does not wait.
	Stop func()
	// DebugCommand is who may call DEBUG: "yes" everybody, "local" connections
	// from this machine, "no" nobody.
	DebugCommand func() string
	// FastForward runs DEBUG FAST-FORWARD, which DebugCommand does not restrict. It may wait.
	// It is nil unless the node is for tests.
	FastForward func(ms int64) error
	// Now is the node's clock.
	Now func() time.Time
	// WallTime is the cluster's time of day, as TIME reports it. nil: Now.
	WallTime func() time.Time

	// Scoped, if not nil, replaces Cluster for connections with a scope.
	Scoped ScopedView
	// Standalone, which may be nil, reports whether a client is to see a Redis without cluster support.
	Standalone func(*core.Client) bool
	// ReportsMaster, which may be nil, says whether connections without a scope see a master even on a follower.
	ReportsMaster func() bool
	// MasterName and SentinelInfo, which returns the lines of INFO's section Sentinel, are needed
	// only if there is a Sentinel port. SentinelInfo may wait briefly for an election.
	MasterName   string
	SentinelInfo func(*core.Client) string
	// RemoteClients, if not nil, returns the lines that other nodes add to CLIENT LIST
	// with these arguments. It may wait for them.
	RemoteClients func(filter []string) string

	// SharedProcess is set for an embedded node, where MEMORY PURGE must not force a GC.
	SharedProcess bool
	// BlockingKeys counts the keys that clients are blocked on, and those whose deletion
	// unblocks one. It is optional.
	BlockingKeys func() (total, onDeletion int)
	// CachedBytes, if set and ok, is shown as used_memory: the size that maxmemory limits.
	CachedBytes func() (bytes uint64, ok bool)
	// MeasureData, if set, brings CachedBytes up to date for a client that asks. It may wait briefly.
	MeasureData func()
	// Keyspace counts the keys of groups for INFO. It may wait briefly for other nodes.
	Keyspace func(groups core.GroupSet) Keyspace
	// SetSampler, if set, receives a function to call about twice a second. Otherwise
	// rates and the memory peak are sampled only when a client asks for them.
	SetSampler func(sample func(Traffic))
	// Stats returns the fields that end a section of INFO, such as "Stats".
	Stats func(section string) []Stat
}

// Users says who may log in. It may change at any time.
type Users interface {
	// Open tells whether clients are let in without a password, Passwordless whether
	// the user that all are at first takes any.
	Open() bool
	Passwordless() bool
	// Has tells whether there is a user of that name.
	Has(name string) bool
	// Login makes a connection one of a user if the password lets that user in; word
	// is the command that the client has sent. It may wait for a leader.
	Login(c *core.Client, user, password, word string) bool
	// Enter makes a connection one of the user that all are at first.
	Enter(c *core.Client)
}

// admin is the receiver of the handlers.
type admin struct {
	Config
	saves saves
	peak  atomic.Uint64 // bytes of memory in use, the most that INFO and MEMORY have seen
	begun uint64        // bytes in use when the node started
	pace  pace
}

// Groups returns the commands of this package. It is an error to leave a
// field of the Config empty.
func Groups(cfg Config) ([]core.Group, error) {
	if cfg.Table == nil || cfg.Clients == nil || cfg.Unblock == nil || cfg.Users == nil ||
		cfg.Cluster == nil || cfg.Replicas == nil || cfg.Node == nil || cfg.Keys == nil || cfg.Keyspace == nil || cfg.Read == nil ||
		cfg.Control == nil || cfg.Statistics == nil ||
		cfg.Save == nil || cfg.Stop == nil || cfg.DebugCommand == nil || cfg.Now == nil || cfg.Stats == nil {
		return nil, errors.New("admin: every field of Config must be set")
	}
	a := &admin{Config: cfg, begun: readMemory().used}
	if cfg.SetSampler != nil {
		cfg.SetSampler(a.sample)
	}
	return []core.Group{
		{Name: "connection", Specs: slices.Concat(a.connection(), a.client(), a.clientControl())},
		{Name: "server", Specs: slices.Concat(a.server(), a.command(), a.module(), a.memory(), a.persistence(), a.debug())},
		{Name: "generic", Specs: a.generic()},
		{Name: "hyperloglog", Specs: selfTests},
		{Name: "cluster", Specs: a.cluster()},
	}, nil
}

// The flags that many rows share: what may be asked of a node that is not
// ready, or has lost the others.
const (
	always = core.Loading | core.Stale
	local  = always | core.NoScript
	hidden = local | core.Admin
)
