package node

import (
	"context"
	"strconv"
	"time"

	"coordd/commands/cluster"
	"coordd/server/internal/settings"
)

// replicasName names the number of replicas per group, in the registry and as a setting.
const replicasName = "replicas"

// replicas returns the cluster's replicas per group, 0 for every node, and whether it was ever set.
func (n *Node) replicas() (count int, set bool) {
	value, _ := n.raft.Meta(replicasName)
	count, err := strconv.Atoi(value)
	return count, err == nil
}

// adoptReplicasSetting gives this node's setting to a cluster that has no value.
func (n *Node) adoptReplicasSetting(ctx context.Context) error {
	if _, set := n.replicas(); set || n.settings.Replicas == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, n.settings.RequestTimeout)
	defer cancel()
	if err := n.requireSharding(ctx); err != nil {
		return err
	}
	_, err := n.raft.SwapMeta(ctx, replicasName, "", strconv.Itoa(n.settings.Replicas))
	return err
}

// followReplicas applies the setting once the cluster allows it, and then keeps CONFIG GET
// at the cluster's values, until ctx ends.
func (n *Node) followReplicas(ctx context.Context) {
	began, warned := time.Now(), false
	every(ctx, rebalanceInterval, func() {
		err := n.adoptReplicasSetting(ctx)
		n.reflectSharding()
		if warned || ctx.Err() != nil || time.Since(began) < n.settings.RequestTimeout {
			return
		}
		if count, _ := n.replicas(); err != nil {
			warned = true
			n.log.Warn("the replicas setting is not in effect yet", "error", err)
		} else if own := n.settings.Replicas; own != 0 && own != count {
			warned = true
			n.log.Warn("the replicas setting is ignored because the cluster has another value; see coordd cluster replicas", "setting", own, "cluster", count)
		}
	})
}

func (n *Node) reflectSharding() {
	n.live.Reflect("groups", strconv.Itoa(n.shards.Map().Ring.Groups()))
	if count, set := n.replicas(); set {
		n.live.Reflect(replicasName, strconv.Itoa(count))
	}
}

// placer implements cluster.Placer.
type placer struct{ *Node }

func (n placer) Replicas() int {
	count, _ := n.replicas()
	return count
}

func (n placer) SetReplicas(text string) error {
	count, err := settings.ParseReplicas(text)
	if err != nil {
		return cluster.RefusedError{Reason: err.Error()}
	}
	ctx, cancel := n.requestContext()
	defer cancel()
	if err := n.requireSharding(ctx); err != nil {
		return cluster.RefusedError{Reason: "cannot set the number of replicas: " + err.Error()}
	}
	defer n.reflectSharding()
	for {
		old, _ := n.raft.Meta(replicasName)
		if swapped, err := n.raft.SwapMeta(ctx, replicasName, old, strconv.Itoa(count)); swapped || err != nil {
			return err
		}
	}
}
