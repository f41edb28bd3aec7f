package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
	"coordd/raftfsm"
)

const leaveCheckInterval = 100 * time.Millisecond

// leaveState is the state of leave-on-shutdown.
type leaveState struct {
	wanted atomic.Bool // without the setting
	skip   atomic.Bool // it no longer applies
	forced atomic.Bool
	err    atomic.Pointer[error] // why the node stops although the cluster needs it
}

// Leave answers the running commands, disconnects the clients and removes the node from the
// cluster. The clients go first, because a node that has left can answer nothing. The caller
// then calls Close.
func (n *Node) Leave(ctx context.Context) error {
	defer n.leave.skip.Store(true)
	n.wire.Drain(drainTimeout)
	return n.raft.LeaveBeforeClose(ctx)
}

// LeaveOnShutdown turns that setting on.
func (n *Node) LeaveOnShutdown() { n.leave.wanted.Store(true) }

// ForceStop ends the wait of leave-on-shutdown. Close then fails, unless the node has left.
func (n *Node) ForceStop() { n.leave.forced.Store(true) }

// stopServing begins a requested shutdown, while the background tasks still run.
func (n *Node) stopServing() {
	n.wire.Drain(drainTimeout)
	if n.settings.LeaveOnShutdown != "yes" && !n.leave.wanted.Load() || n.leave.skip.Load() {
		return
	}
	ctx, giveUp := context.WithCancelCause(n.running)
	defer giveUp(nil)
	// Without a leader in any of its groups the node can neither leave nor keep a quorum alive.
	sawLeader := time.Now()
	n.tasks.Go(func() {
		wait.Every(ctx, leaveCheckInterval, func() {
			switch {
			case n.leave.forced.Load():
				giveUp(errors.New("forced to stop"))
			case slices.ContainsFunc(n.raft.Locals(), func(g *raftfsm.Group) bool { return n.raft.HasLeader(int(g.ID)) }):
				sawLeader = time.Now()
			case time.Since(sawLeader) > n.settings.RequestTimeout:
				giveUp(errors.New("none of its groups has a leader"))
			}
		})
	})
	err := n.raft.LeaveBeforeClose(ctx)
	if err == nil {
		n.log.Info("left the cluster; to add this node again, start it with --join and another --dir")
		return
	}
	if ctx.Err() != nil { // otherwise it is the last member, which is how a cluster is shut down
		err = fmt.Errorf("%w: %w", context.Cause(ctx), err)
		n.leave.err.Store(new(fmt.Errorf("the node has not left the cluster, which still needs its data directory: %w", err)))
	}
	n.log.Warn("stopping without having left the cluster; keep the data directory, which the cluster still needs", "reason", err)
}

// failure returns nil unless leave-on-shutdown was cut short.
func (s *leaveState) failure() error { return *cmp.Or(s.err.Load(), new(error)) }
