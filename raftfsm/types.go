package raftfsm

import (
	"context"
	"time"

	"coordd/raftfsm/internal/batching"
	"coordd/raftfsm/internal/cluster"
	"coordd/raftfsm/internal/compaction"
	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/membership"
	"coordd/raftfsm/internal/proposal"
	"coordd/raftfsm/internal/readindex"
	"coordd/raftfsm/internal/registry"
	"coordd/raftfsm/internal/replica"
	"coordd/raftfsm/internal/route"
	"coordd/raftfsm/internal/rpc"
	"coordd/raftfsm/internal/storage"
)

const (
	// MetaGroup is the ID of the group that holds the registry. Data groups are numbered from 1.
	MetaGroup = cluster.MetaGroup
	// MaxEntryBytes is the size of the largest command.
	MaxEntryBytes = entry.MaxCommandBytes
)

// The operations that a group reports to ObserveTimings, if they succeed.
const (
	OpCommit   = replica.OpCommit   // on the leader, from proposing a batch of commands until it is applied
	OpFsync    = replica.OpFsync    // appending entries to the local log and syncing it
	OpSnapshot = replica.OpSnapshot // writing a snapshot and compacting the log
)

// The errors of this package. Only ErrUnknownOutcome leaves open whether something has changed.
var (
	ErrUnavailable      = cluster.ErrUnavailable         // no leader could be reached in time
	ErrUnknownOutcome   = cluster.ErrUnknownOutcome      // a leader has the commands, and applies each once or not at all
	ErrTooLarge         = proposal.ErrTooLarge           // a command exceeds MaxEntryBytes
	ErrUnknownNode      = membership.ErrUnknownNode      // no member has that ID
	ErrQuorumLoss       = membership.ErrQuorumLoss       // a removal would leave too few live voters
	ErrNoEligibleLeader = membership.ErrNoEligibleLeader // all other voters are drained or down
)

// Types of the components.
type (
	Machine          = fsm.Machine           // the state behind the log of one group
	VersionedMachine = fsm.VersionedMachine  // one that follows the feature version and clocks
	TracedMachine    = fsm.TracedMachine     // one that reports which command it is applying
	BatchingMachine  = fsm.BatchingMachine   // one whose deadlines can share entries
	Frozen           = fsm.Frozen            // a view of a Machine at one index
	Checkpoint       = fsm.Checkpoint        // the hash of a group's state at one index
	Member           = storage.Member        // a node and its addresses
	Server           = cluster.Server        // a node in a group's configuration
	Placement        = registry.Placement    // which groups exist, and where they should run
	Route            = route.Route           // the way to a group's leader
	Operation        = replica.Operation     // something whose duration a group reports
	QueryHandler     = rpc.QueryHandler      // answers QueryPeers
	QueryResult      = rpc.QueryResult       // one node's answer
	DiskStatus       = compaction.DiskStatus // free and required disk space
)

// Looping marks the context of a request from a closed-loop client, which sends the next one as
// soon as it is answered. Batches wait a moment for such clients.
func Looping(ctx context.Context) context.Context { return batching.WithClosedLoop(ctx) }

// Readers marks the context of a Read or ReadIndex that stands for n clients. The batch delay
// counts clients, however they are divided among calls.
func Readers(ctx context.Context, n int) context.Context { return readindex.WithReaders(ctx, n) }

// MaxLag marks the context of a ReadIndex that fails if the local replica is more than lag behind the leader's answer.
func MaxLag(ctx context.Context, lag time.Duration) context.Context {
	return readindex.WithMaxLag(ctx, lag)
}
