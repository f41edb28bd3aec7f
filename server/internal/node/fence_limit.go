package node

import (
	"context"
	"errors"
	"strconv"
	"sync"
	"time"

	"coordd/commands"
	"coordd/server/internal/shards"
	"coordd/store"
)

// Replicas must evict the same fence records, but flags differ between nodes and
// groups share no order. So apply never reads the setting: each group's share of
// it is written to that group's log.
const (
	fenceLimitSetting = "fence-max-released"
	fenceTrimInterval = 100 * time.Millisecond
)

// prepareShared refuses CONFIG SET of a limit until every node supports it, and
// otherwise passes the new limit to all groups before the client is answered.
func (n *Node) prepareShared(name string) (done func(), refusal string) {
	var propose func(ctx context.Context, group int) error
	switch name {
	case fenceLimitSetting:
		propose = n.proposeFenceLimit
	case scriptStepsSetting, scriptMemorySetting:
		propose = n.proposeScriptLimits
	case changesRetentionSetting, changesBytesSetting:
		propose = n.proposeChangesLimits
	case streamEntriesSetting, streamBytesSetting, idmpDurationSetting, idmpSizeSetting:
		// Earlier releases accept the first two, so these are stored until the version allows them.
		return func() { n.proposeInAllGroups(n.proposeStreamLimits) }, ""
	default:
		return func() {}, ""
	}
	if err := n.requireFeatureVersion(store.FeatureV2); err != nil {
		return nil, err.Error()
	}
	return func() { n.proposeInAllGroups(propose) }, ""
}

func (n *Node) proposeInAllGroups(propose func(ctx context.Context, group int) error) {
	ctx, cancel := n.requestContext()
	defer cancel()
	var proposals sync.WaitGroup
	for _, group := range shards.Active(n.shards.Map()) {
		proposals.Go(func() { _ = propose(ctx, group) }) // on failure the group's leader does it
	}
	proposals.Wait()
}

// syncGroupSettings logs the current limits in a group that is about to receive slots.
func (n *Node) syncGroupSettings(ctx context.Context, group int) error {
	return errors.Join(n.proposeFenceLimit(ctx, group), n.proposeScriptLimits(ctx, group), n.proposeChangesLimits(ctx, group),
		n.proposeStreamLimits(ctx, group))
}

// trimFences keeps the groups that this node leads within the limit, until ctx ends.
func (n *Node) trimFences(ctx context.Context) {
	trim := func() {
		for busy := true; busy && ctx.Err() == nil; {
			busy = false
			for r := range n.led() {
				busy = n.trimFencesOnce(ctx, r) || busy
			}
		}
	}
	trim()
	every(ctx, fenceTrimInterval, trim)
}

// trimFencesOnce proposes an entry if the group has an outdated limit or a backlog,
// and reports whether it made progress on a backlog.
func (n *Node) trimFencesOnce(ctx context.Context, r shards.Replica) bool {
	group := r.ID
	status, ok := r.Engine.FenceStatus()
	outdated := status.Limit != n.fenceShare(group)
	if !ok || !outdated && !status.Backlog {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, n.settings.RequestTimeout)
	defer cancel()
	if outdated {
		return n.proposeFenceLimit(ctx, group) == nil && status.Backlog
	}
	return n.proposeFenceTrim(ctx, group) == nil
}

func (n *Node) proposeFenceLimit(ctx context.Context, group int) error {
	// A node that lags would propose a superseded limit.
	if err := n.syncSettings(ctx); err != nil {
		return err
	}
	return n.proposeFenceTrim(ctx, group, strconv.Itoa(n.fenceShare(group)))
}

func (n *Node) proposeFenceTrim(ctx context.Context, group int, args ...string) error {
	cmd := commands.EncodeCommand(nil, 0, append([]string{commands.FenceTrimName}, args...))
	_, err := n.shard(group).Propose(ctx, [][]byte{cmd})
	return err
}

// fenceShare is a group's part of the limit. Those of the groups with slots add up to it.
func (n *Node) fenceShare(group int) int {
	groups := max(group, n.shards.Map().Ring.Groups())
	return (int(n.live.Int(fenceLimitSetting)) + groups - group) / groups
}
