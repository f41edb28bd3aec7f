package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"coordd/internal/wait"
	"coordd/server/internal/shards"
)

// WaitReady waits until this node can read the registry and every group that owns slots, and has
// received its replicas. On failure it returns the group that it was waiting for.
func (n *Node) WaitReady(ctx context.Context) (group int, err error) {
	if err := n.raft.ReadIndex(ctx, shards.Registry); err != nil {
		return shards.Registry, err
	}
	group, err = wait.All(n.topology.GroupsWithSlots(), func(id int) error { return n.raft.ReadIndex(ctx, id) })
	if err != nil {
		return group, err
	}
	for {
		group, missing := n.rebalancer.MissingReplica()
		if !missing {
			return 0, nil
		}
		if !wait.Sleep(ctx, replicaPollInterval) || n.running.Err() != nil {
			return group, errReplicaMissing
		}
	}
}

const replicaPollInterval = 20 * time.Millisecond

var errReplicaMissing = errors.New("this node has not received its replica yet")

// checkReady is the readiness probe.
func (n *Node) checkReady(ctx context.Context) error {
	if err := n.status.CheckReadable(ctx); err != nil {
		return err
	}
	if group, missing := n.rebalancer.MissingReplica(); missing {
		return fmt.Errorf("group %d: %w", group, errReplicaMissing)
	}
	return nil
}
