package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

const leaveCheckInterval = 100 * time.Millisecond

// leaver removes a stopping node from the cluster.
type leaver struct {
	raft *shards.Raft
	log  *slog.Logger

	wanted  atomic.Bool // leave-on-shutdown
	leaving atomic.Bool // the other nodes should send no clients here
	forced  atomic.Bool
	err     atomic.Pointer[error] // why the node stops although the cluster needs it
}

// leave returns when the replicas are copied and the node is removed, or when ctx ends.
func (l *leaver) leave(ctx context.Context) error {
	l.leaving.Store(true)
	return l.raft.LeaveBeforeClose(ctx)
}

// leaveIfWanted is leave-on-shutdown.
func (l *leaver) leaveIfWanted(ctx context.Context) {
	if !l.wanted.Load() {
		return
	}
	ctx, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	go l.watch(ctx, giveUp)
	err := l.leave(ctx)
	if err == nil {
		l.log.Info("left the cluster; to add this node again, start it with --join and another --dir")
		return
	}
	if ctx.Err() != nil { // otherwise it is the last member, which is how a cluster is shut down
		err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		l.err.Store(new(fmt.Errorf("the node has not left the cluster, which still needs its data directory: %w", err)))
	}
	l.log.Warn("stopping without having left the cluster; keep the data directory, which the cluster still needs", "reason", err)
}

// startInterrupted is called instead of leaveIfWanted. A node that has not started cannot hand anything
// over, and may not know whether it is a member: its join may be under way, or it may have been removed.
func (l *leaver) startInterrupted() {
	if l.wanted.Load() {
		l.log.Warn("stopping without having left the cluster, because the node was still starting; " +
			"if coordd status lists it, start it again on this data directory or remove it with CLUSTER FORGET")
	}
}

// watch calls giveUp if the wait must end, until ctx ends. A voter waits through an outage of any length,
// because the others may have no quorum without it when they return.
func (l *leaver) watch(ctx context.Context, giveUp func(cause error)) {
	lastUseful := time.Now()
	wait.Every(ctx, leaveCheckInterval, func() {
		switch {
		case l.forced.Load():
			giveUp(errors.New("forced to stop"))
		case slices.ContainsFunc(l.raft.Locals(), l.votesOrHasLeader):
			lastUseful = time.Now()
		case time.Since(lastUseful) > l.raft.RequestTimeout:
			giveUp(errors.New("it has no vote, and none of its groups has a leader"))
		}
	})
}

func (l *leaver) votesOrHasLeader(g *raftfsm.Group) bool {
	return l.raft.Info(int(g.ID)).IsVoter(l.raft.ID()) || l.raft.HasLeader(int(g.ID))
}

// cancel ends a wait of leave-on-shutdown, and prevents a later one.
func (l *leaver) cancel() {
	l.wanted.Store(false)
	l.forced.Store(true)
}

// failure returns nil unless leave-on-shutdown was cut short.
func (l *leaver) failure() error {
	if err := l.err.Load(); err != nil {
		return *err
	}
	return nil
}
