package raftfsm

import (
	"context"
	"fmt"
	"log/slog"
	"net"
	"runtime"
	"slices"
	"time"

	"coordd/internal/testhook"
	"coordd/raftfsm/internal/clock"
	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/peer"
)

// Config is what a node needs to take part in a cluster.
type Config struct {
	Dir           string // data directory; created if missing, and locked
	PeerAddr      string // HOST:PORT to listen on for other nodes
	PeerAdvertise string // HOST:PORT at which other nodes reach it; resolved at each dial
	ClientAddr    string // HOST:PORT advertised to clients
	TLSPort       int    // advertised to TLS clients, on the same host; 0: none
	Groups        int    // Raft groups for keys, when the cluster is bootstrapped; 1..64
	Zone          string // the failure domain of this node; may be empty

	// Ephemeral keeps everything in memory and ignores Dir. A cluster has only such nodes, or none.
	Ephemeral bool

	// PeerListener, if not nil, is used instead of listening on PeerAddr. The node owns
	// it: Close closes it, and so does an Open that fails.
	PeerListener net.Listener

	// FixedPeerAddr says that the operator chose the peer port, and not the system. If the node has
	// just bootstrapped alone and another cluster has a member there, that is then a fatal error.
	FixedPeerAddr bool
	// ExpectsPeers says that the node is set up for peers. With FixedPeerAddr, it then listens for such a
	// cluster before it bootstraps alone.
	ExpectsPeers bool
	// OwnsProcess says that all CPU time of the process is the node's own.
	OwnsProcess bool

	BootstrapExpect int      // nodes that bootstrap the cluster together; 1: this one alone; 0: it joins one that exists
	Join            []string // peer addresses of nodes to bootstrap with, or to join

	// SelfRepair lets a node on an empty directory replace the member at its peer address,
	// once that member is gone and every group has a quorum without it.
	SelfRepair bool

	// RemoveDeadAfter, if not 0, has this node remove members that have been unreachable for so
	// long, while it leads the meta group and BootstrapExpect members (3 if that is 0) are up.
	RemoveDeadAfter time.Duration

	// Proof authenticates peers with mutual TLS. If it is nil, any client of the peer port is trusted.
	Proof *peer.Proof
	// CheckPeerAccess, if not nil, is called for each connection to the peer port. An error refuses it, and is told to the peer.
	CheckPeerAccess func() error

	RaftLog string // "wal" or "bolt"
	Reads   ReadLevel

	HeartbeatTimeout time.Duration // a follower campaigns after one to two times this much silence
	ElectionTimeout  time.Duration // the same for a candidate; not below HeartbeatTimeout
	SnapshotEntries  int64         // log entries after which a snapshot is taken
	SnapshotBytes    int64         // bytes of log after which a snapshot is taken

	// ScaleSnapshotEntries and ScaleSnapshotBytes make those thresholds minimums. A snapshot then waits until
	// the log is as large as the last snapshot, or until replaying it would take twice as long as loading that,
	// plus a part of SnapshotApplyTime. As much log is kept behind a snapshot.
	ScaleSnapshotEntries, ScaleSnapshotBytes bool

	// SnapshotApplyTime is the time spent applying entries after which a snapshot is taken, which
	// bounds the replay at the next start. A large state takes longer. 0 means no limit.
	SnapshotApplyTime time.Duration

	// DiskReserve, if not nil, returns the bytes of disk space to keep free, or 0 for the
	// default. The node then reports Disk, and compacts its logs early when space is short
	// and for Idle groups.
	DiskReserve func() int64

	// DataSize, if not nil, estimates the bytes of a group's state in memory. It is called several times a second,
	// and may return a size that is a few seconds old. With DiskReserve, the node takes a snapshot to free disk
	// space once the state has halved.
	DataSize func(group uint32) (bytes int64, ok bool)

	// MaxFeatureVersion keeps the cluster from raising its feature version above this
	// value, so that nodes can return to an older binary. It is 0 for no limit, or else at least features.Oldest.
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

	// Idle, if not nil, reports whether a data group holds nothing and is not about to. While
	// such a group has no quorum, nodes are drained, removed and replaced without it. Idle is
	// called often, possibly before Open returns.
	Idle func(group uint32) bool

	// DropMachine, if not nil, is called after a replica that moved elsewhere has closed, or one
	// that was moving here has failed to open.
	DropMachine func(group uint32)
	// NewMachine returns the empty state for each replica of a data group that is opened. It is
	// told Node.InitialGroups, since entries are applied before Open returns.
	NewMachine func(group uint32, groups int) Machine
	// BeforeRemoval, if not nil, is called when this node is being removed, before it stops getting
	// entries and replies. The removal waits up to 3 s for it. It may be called several times, also
	// at once.
	BeforeRemoval func()
	// OnUpgradeWait, if not nil, is called when Node.AwaitUpgrade has to wait for a member that is down.
	OnUpgradeWait func()
	// Fatal is called at most once, after an unrecoverable error has stopped the node: it
	// no longer votes, acknowledges, applies or serves anything. Fatal may exit the
	// process or return, but must not wait for Close. If it is called during Open, Open
	// fails with the same error.
	Fatal func(error)
	// Log also receives raft's warnings and errors.
	Log *slog.Logger
	// Dial, if not nil, opens the connections to other nodes.
	Dial peer.DialFunc

	// Only tests set these.
	breakLog func(group uint32, s storage.Backend) storage.Backend
	hooks    testhook.Hooks
}

// setDefaults also takes the test hooks from the context of Open.
func (c *Config) setDefaults(ctx context.Context) {
	c.ElectionTimeout = max(c.ElectionTimeout, c.HeartbeatTimeout)
	if hooks, found := testhook.From(ctx); found {
		c.hooks, c.Dial = hooks, hooks.Dial
	}
	if c.hooks.Clock == nil {
		c.hooks.Clock = clock.System{Start: time.Now()}
	}
	if c.hooks.Yield == nil {
		c.hooks.Yield = runtime.Gosched
	}
}

func (c *Config) openDir() (*storage.Dir, error) {
	if c.Ephemeral {
		return storage.NewMemoryDir(), nil
	}
	return storage.OpenDir(c.Dir)
}

// lease returns for how long this node grants leader leases, or 0.
func (c *Config) lease() time.Duration {
	if c.Reads == ReadLease {
		return c.HeartbeatTimeout
	}
	return 0
}

// ReadLevel is the consistency of Group.Read.
type ReadLevel int

// The read levels.
const (
	// ReadQuorum has a majority confirm the leader after the read has arrived. It is
	// linearizable, whatever clocks do and however long a node was paused.
	ReadQuorum ReadLevel = iota
	// ReadLease relies on the leader lease. It is linearizable if clock rates are similar.
	// Only voters at this level grant a lease; without enough of them it is ReadQuorum.
	ReadLease
	// ReadStale answers from what this node has applied.
	ReadStale
)

// ParseReadLevel accepts "quorum", "lease" and "stale".
func ParseReadLevel(s string) (ReadLevel, error) {
	if i := slices.Index([]string{"quorum", "lease", "stale"}, s); i >= 0 {
		return ReadLevel(i), nil
	}
	return 0, fmt.Errorf("%q is not quorum, lease or stale", s)
}

// GroupCall serves Route.Call on the leader of g, for the node with ID from. Leadership is
// not confirmed: a handler that reads calls g.ReadIndex first. ctx ends at the caller's deadline
// or when this node stops leading. The call is repeated after ErrUnavailable.
type GroupCall = func(ctx context.Context, g *Group, from string, body []byte) ([]byte, error)
