package node

import (
	"context"
	"errors"
	"fmt"
	"time"

	"coordd/raftfsm"
	"coordd/server/internal/shared"
	"coordd/store"
)

const migrateInterval = 100 * time.Millisecond

// requireSharding returns nil if replicas may be placed and slots moved: the cluster is at
// feature version 2, and its users and settings are in the registry.
func (n *Node) requireSharding(ctx context.Context) error {
	err := n.raft.RequireFeatureVersion(ctx, store.FeatureV2)
	if err != nil && !errors.Is(err, raftfsm.ErrUnavailable) {
		return fmt.Errorf("sharding %w; every node must run this release with max-feature-version 2 or unset", err)
	}
	if err == nil {
		err = n.migrateShared(ctx)
	}
	if err != nil {
		return fmt.Errorf("sharding is not available until the upgrade to feature version 2 is complete; "+
			"check with coordd status that every group has a leader, and try again: %w", err)
	}
	return nil
}

// migrateWhenUpgraded has the first group's leader migrate once the feature version allows it.
func (n *Node) migrateWhenUpgraded(ctx context.Context) {
	for tick := time.Tick(migrateInterval); !n.shared.Exist(); {
		if g := n.raft.Group(firstGroup); g != nil && g.Leads() && n.raft.FeatureVersion() >= store.FeatureV2 {
			attempt, cancel := context.WithTimeout(ctx, n.settings.RequestTimeout)
			_ = n.migrateShared(attempt) // repeated in the next round
			cancel()
		}
		select {
		case <-ctx.Done():
			return
		case <-tick:
		}
	}
}

// migrateShared moves the users and settings to the registry, unless they are there. Groups 0
// and 1 must be at feature version 2.
func (n *Node) migrateShared(ctx context.Context) error {
	if n.shared.Exist() {
		return nil
	}
	if _, err := n.raft.Group(raftfsm.MetaGroup).ReadIndex(ctx); err != nil || n.shared.Exist() {
		return err
	}
	reply, err := n.proposeInFirstGroup(ctx, shared.SealName)
	if err != nil {
		return err
	}
	if reply.IsError() {
		return errors.New(reply.Str)
	}
	settings, users := shared.ParseSeal(reply)
	return n.shared.Create(ctx, n.raft, settings, users)
}

// prepareGroup returns once a group is at the cluster's feature version, 2 or higher, and has
// logged the settings that apply reads.
func (n *Node) prepareGroup(ctx context.Context, id uint32) error {
	if err := n.syncSettings(ctx); err != nil {
		return err
	}
	route := n.raft.Route(id)
	if route == nil {
		return fmt.Errorf("there is no group %d", id)
	}
	if _, err := route.Call(ctx, prepareCall, nil); err != nil {
		return fmt.Errorf("group %d is not ready: %w", id, err)
	}
	return nil
}

const prepareCall = "prepare"

func (n *Node) servePrepare(ctx context.Context, g *raftfsm.Group, _ string, _ []byte) ([]byte, error) {
	if g.FeatureVersion() < max(store.FeatureV2, n.raft.RegistryFeatureVersion()) {
		return nil, raftfsm.ErrUnavailable // the call is repeated
	}
	return nil, n.syncGroupSettings(ctx, int(g.ID))
}
