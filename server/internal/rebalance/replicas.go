package rebalance

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"coordd/frontend/cluster"
	"coordd/internal/wait"
	"coordd/server/internal/settings"
)

// replicasName names the number of replicas per group, in the registry and as a setting.
const replicasName = "replicas"

// replicas returns the cluster's replicas per group, 0 for every node, and whether it was ever set.
func (b *Rebalancer) replicas() (count int, set bool) {
	value, _ := b.Raft.Meta(replicasName)
	count, err := strconv.Atoi(value)
	return count, err == nil
}

// adoptReplicasSetting gives this node's setting to a cluster that has no value.
func (b *Rebalancer) adoptReplicasSetting(ctx context.Context) error {
	if _, set := b.replicas(); set || b.Settings.Replicas == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, b.Settings.RequestTimeout)
	defer cancel()
	if err := b.requireSharding(ctx); err != nil {
		return err
	}
	_, err := b.Raft.SwapMeta(ctx, replicasName, "", strconv.Itoa(b.Settings.Replicas))
	return err
}

// FollowReplicas applies the setting once the cluster allows it, and then keeps CONFIG GET
// at the cluster's values, until ctx ends.
func (b *Rebalancer) FollowReplicas(ctx context.Context) {
	began, warned := time.Now(), false
	wait.EveryTick(ctx, rebalanceInterval, func() {
		err := b.adoptReplicasSetting(ctx)
		b.Reflect()
		if warned || ctx.Err() != nil || time.Since(began) < b.Settings.RequestTimeout {
			return
		}
		if count, _ := b.replicas(); err != nil {
			warned = true
			b.Log.Warn("the replicas setting is not in effect yet", "error", err)
		} else if own := b.Settings.Replicas; own != 0 && own != count {
			warned = true
			b.Log.Warn("the replicas setting is ignored because the cluster has another value; see coordd cluster replicas", "setting", own, "cluster", count)
		}
	})
}

// Reflect shows the cluster's numbers of groups and replicas in CONFIG GET.
func (b *Rebalancer) Reflect() {
	b.Live.Reflect("groups", strconv.Itoa(b.Raft.Map().Ring.Groups()))
	if count, set := b.replicas(); set {
		b.Live.Reflect(replicasName, strconv.Itoa(count))
	}
}

// Replicas implements cluster.Placer.
func (b *Rebalancer) Replicas() int {
	count, _ := b.replicas()
	return count
}

// SetReplicas implements cluster.Placer.
func (b *Rebalancer) SetReplicas(text string) error {
	count, err := settings.ParseReplicas(text)
	if err != nil {
		return cluster.RefusedError{Reason: err.Error()}
	}
	ctx, cancel := context.WithTimeout(context.Background(), b.Settings.RequestTimeout)
	defer cancel()
	if err := b.requireSharding(ctx); err != nil {
		return cluster.RefusedError{Reason: "cannot set the number of replicas: " + err.Error()}
	}
	defer b.Reflect()
	for {
		old, _ := b.Raft.Meta(replicasName)
		if swapped, err := b.Raft.SwapMeta(ctx, replicasName, old, strconv.Itoa(count)); swapped || err != nil {
			return err
		}
	}
}

// requireSharding returns nil if replicas may be placed and slots moved: the users and settings are in the registry.
func (b *Rebalancer) requireSharding(ctx context.Context) error {
	if err := b.Migrate(ctx); err != nil {
		return fmt.Errorf("sharding is not available yet; check with coordd status that every group has a leader, and try again: %w", err)
	}
	return nil
}
