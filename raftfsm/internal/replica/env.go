package replica

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"coordd/internal/features"
	"coordd/internal/testhook"
	"coordd/internal/wait"
	"coordd/raftfsm/internal/clock"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

// Env is what the replicas of a node share. Open must be called before they are created.
type Env struct {
	NodeID string
	Addr   string // the advertised peer address
	Dir    *storage.Dir
	Dialer rpc.Dialer
	Clock  clock.Source
	Log    *slog.Logger
	Raft   hclog.Logger

	Activity *wait.Activity // see raftfsm.Node.Activity

	LogKind                           string // "wal" or "bolt"
	HeartbeatTimeout, ElectionTimeout time.Duration
	SnapshotEntries                   int64

	Fatal   func(error)          // stops the node permanently
	Failure func() error         // not nil once nothing can leave the stopped node
	Drained func() bool          // this node should lose elections that another can win
	Crashed func(id string) bool // a node's process is known to have ended
	Heard   func(id string)      // a node has answered AppendEntries

	// SnapshotBytes asks a node how much of a snapshot it has received. It is 0 if unknown.
	SnapshotBytes func(group uint32, node cluster.Member) int64

	// Only tests set these.
	WrapLog func(group uint32, s storage.Backend) storage.Backend
	Hooks   testhook.Hooks

	Stable      *storage.StableDB
	Journal     *storage.Journal
	Descriptors storage.Descriptors

	elections           electionLog
	shared              *transport.Shared
	entries, heartbeats rpc.Client // separate, so that entries cannot delay heartbeats
}

// Open opens the stable store and the journal. Close must follow, also after an error.
func (e *Env) Open() (err error) {
	e.entries, e.heartbeats = e.Dialer.NewClient(), e.Dialer.NewClient()
	e.shared = transport.NewShared(appendCall(e.entries), appendCall(e.heartbeats))
	file := e.Dir.File()
	if e.Stable, err = e.Dir.OpenStable(); err != nil {
		return err
	}
	e.Journal, err = storage.OpenJournal(e.Dir.Path, storage.Config{
		Kind: e.LogKind, MustExist: file.Format == storage.JournalDirFormat, Logger: e.Raft, Fatal: e.Fatal, Descriptors: &e.Descriptors,
	})
	return err
}

// Disconnect fails all pending and future AppendEntries requests.
func (e *Env) Disconnect() {
	if e.shared != nil {
		e.entries.Close()
		e.heartbeats.Close()
	}
}

// Close closes the files. All replicas must be closed.
func (e *Env) Close() (err error) {
	if e.Journal != nil {
		err = e.Journal.Close()
	}
	if e.Stable != nil {
		err = errors.Join(err, e.Stable.Close())
	}
	return err
}

const (
	formatPoll   = 100 * time.Millisecond
	journalRetry = time.Minute
)

// EnableJournal makes the groups share their syncs once useful returns true. It returns then, or
// when ctx ends.
func (e *Env) EnableJournal(ctx context.Context, useful func() bool) {
	record := func() error { return e.Dir.Update(func(f *storage.NodeFile) { f.Format = storage.JournalDirFormat }) }
	if e.Dir.InMemory() {
		return
	}
	e.Activity.Poll(ctx, formatPoll, nil, func() bool {
		if !useful() {
			return true
		}
		err := e.Journal.Enable(record)
		if err != nil {
			e.Log.Warn("cannot create the journal; each group syncs its own log", "error", err)
		}
		return err != nil && wait.Sleep(ctx, journalRetry)
	})
}

// UpgradeStable converts the stable store once group 0 is at features.Oldest. Older releases read that
// group's log first, and refuse the directory for its version. It returns then, or when ctx ends.
func (e *Env) UpgradeStable(ctx context.Context, registryVersion func() int) {
	e.Activity.Poll(ctx, formatPoll, nil, func() bool { return registryVersion() < features.Oldest })
	if ctx.Err() == nil {
		e.Stable.Upgrade(&e.Descriptors, e.Fatal)
	}
}

func (e *Env) openStorage(id uint32, mustExist bool) (*storage.Log, *storage.SnapshotStore, error) {
	return e.Dir.OpenGroup(storage.Config{
		Kind: e.LogKind, MustExist: mustExist, Logger: e.Raft, Fatal: e.Fatal, SnapshotEntries: uint64(e.SnapshotEntries),
		Journal: e.Journal, Group: id, Descriptors: &e.Descriptors,
	})
}

// CreateFiles writes a group's log, which is empty unless there are initial voters.
func (e *Env) CreateFiles(id uint32, voters []cluster.Member) (err error) {
	if err := e.Dir.RemoveGroup(id); err != nil {
		return err
	}
	logs, snaps, err := e.openStorage(id, false)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, logs.Close()) }()
	if voters == nil {
		return nil
	}
	stable := e.Stable.Group(id, e.Fatal)
	found, err := storage.Verify(logs, snaps, stable, entry.Validate)
	if err == nil {
		err = found.UndoPartialBootstrap(stable)
	}
	if err != nil {
		return err
	}
	// Raft needs the transport only for protocol versions below 3.
	return raft.BootstrapCluster(e.raftConfig(), logs, stable, snaps, nil, cluster.Configuration(voters...))
}

const (
	// CommitTimeout is how long raft lets followers not know of a commit. See Transport.NoteCommit.
	CommitTimeout = 50 * time.Millisecond

	never      = 24 * time.Hour // raft's own snapshot timer; package compaction decides
	noElection = 10000 * never  // the timeouts of a replica that abstains
)

func (e *Env) raftConfig() *raft.Config {
	c := raft.DefaultConfig()
	c.LocalID = raft.ServerID(e.NodeID)
	c.HeartbeatTimeout = e.HeartbeatTimeout
	c.ElectionTimeout = e.ElectionTimeout
	c.LeaderLeaseTimeout = e.HeartbeatTimeout
	c.CommitTimeout = CommitTimeout
	c.MaxAppendEntries = transport.MaxAppendEntries
	c.SnapshotInterval = never
	c.SnapshotThreshold = 1 << 62
	c.ShutdownOnRemove = false
	c.NoLegacyTelemetry = true
	c.Logger = e.Raft
	return c
}

// appendCall sends the AppendEntries requests of all groups through one client.
func appendCall(c rpc.Client) transport.CallFunc {
	return func(id raft.ServerID, addr raft.ServerAddress, body []byte, done func([]byte, error)) {
		c.Go(member(id, addr), rpc.Append, body, done)
	}
}

func member(id raft.ServerID, addr raft.ServerAddress) cluster.Member {
	return cluster.Member{ID: string(id), PeerAddr: string(addr)}
}
