// Package testmode has what only ephemeral nodes and those of servertest can do.
package testmode

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"coordd/commands/state/queries"
	"coordd/frontend/lease"
	"coordd/internal/logcmd"
	"coordd/internal/wait"
	"coordd/server/internal/shards"
	"coordd/server/internal/topology"
)

// SyncQuery asks a node to apply all acknowledged writes.
const SyncQuery = "fast-forward-sync"

const reshardPoll = 10 * time.Millisecond

// Clock fast-forwards a cluster.
type Clock struct {
	Raft     *shards.Raft
	Topology *topology.View
	Running  context.Context // ends when the node stops

	synced atomic.Bool // see AwaitRestart
}

// FastForward advances the clocks of all groups by ms. It returns when everything due has
// expired or been pushed, and the nodes within reach have applied that.
func (c *Clock) FastForward(ms int64, timeout time.Duration) error {
	// A slot move converts deadlines between the clocks of two groups, and suspends their expiry.
	idle := func() bool { return !c.Topology.Reshard().Running() }
	if !idle() && !wait.Until(c.Running, timeout, reshardPoll, idle) {
		return errors.New("a reshard is running; try again when it has finished")
	}
	ctx, cancel := context.WithTimeout(c.Running, timeout)
	defer cancel()
	if err := c.Raft.FastForward(ctx, ms); err != nil {
		return err
	}
	if err := c.settle(ctx); err != nil {
		return fmt.Errorf("the clocks have advanced, but expiry has not finished: %w", err)
	}
	c.Raft.QueryPeers(ctx, SyncQuery, nil, c.Raft.IsDown) // a node that fails catches up later
	return nil
}

func (c *Clock) settle(ctx context.Context) error {
	groups := c.Topology.GroupsWithSlots()
	for _, id := range groups {
		if err := c.drain(ctx, id); err != nil {
			return err
		}
	}
	for _, id := range groups {
		if err := lease.ReleaseEnded(ctx, c.Raft.Cluster, c.Raft.Shard(id)); err != nil {
			return err
		}
	}
	return c.Sync(ctx)
}

// drain commits entries until a group has handled the leases and scheduled items that are due now.
func (c *Clock) drain(ctx context.Context, id int) error {
	for until := int64(0); ; {
		reply, err := c.Raft.Do(ctx, id, logcmd.Backlog)
		if err != nil {
			return err
		}
		if reply.IsError() {
			return errors.New(reply.Str)
		}
		now, next := queries.ParseBacklog(reply)
		until = cmp.Or(until, now)
		if next > until {
			return nil
		}
	}
}

// Sync waits until this node has applied all acknowledged writes.
func (c *Clock) Sync(ctx context.Context) error {
	for _, id := range append([]int{shards.Registry}, c.Topology.GroupsWithSlots()...) {
		if err := c.Raft.ReadIndex(ctx, id); err != nil {
			return err
		}
	}
	return nil
}

// AwaitRestart lets a restarted node learn how far the cluster has been fast-forwarded before it
// first tells the time. Without a leader it gives up after the request timeout.
func (c *Clock) AwaitRestart() {
	if c.Raft.Start() == 1 || c.synced.Load() {
		return
	}
	ctx, cancel := context.WithTimeout(c.Running, c.Raft.RequestTimeout)
	defer cancel()
	_ = c.Raft.ReadIndex(ctx, shards.Registry) // TIME needs no quorum
	c.synced.Store(true)
}
