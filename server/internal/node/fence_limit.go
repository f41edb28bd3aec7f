package node

import (
	"context"
	"strconv"
	"time"

	"coordd/commands"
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
	default:
		return func() {}, ""
	}
	if err := n.requireFeatureVersion(store.FeatureV2); err != nil {
		return nil, err.Error()
	}
	return func() {
		ctx, cancel := n.requestContext()
		defer cancel()
		for group := firstGroup; group <= n.groups; group++ {
			_ = propose(ctx, group) // on failure the group's leader does it
		}
	}, ""
}

// trimFences keeps the groups that this node leads within the limit, until ctx ends.
func (n *Node) trimFences(ctx context.Context) {
	trim := func() {
		for busy := true; busy && ctx.Err() == nil; {
			busy = false
			for group := firstGroup; group <= n.groups; group++ {
				busy = n.trimFencesOnce(ctx, group) || busy
			}
		}
	}
	trim()
	every(ctx, fenceTrimInterval, trim)
}

// trimFencesOnce proposes an entry if the group has an outdated limit or a backlog,
// and reports whether it made progress on a backlog.
func (n *Node) trimFencesOnce(ctx context.Context, group int) bool {
	if !n.raft.Group(uint32(group)).Leads() {
		return false
	}
	status, ok := n.engines[group].FenceStatus()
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
	// A node that lags in the first group would propose a superseded limit.
	if _, err := n.raft.Group(firstGroup).ReadIndex(ctx); err != nil {
		return err
	}
	return n.proposeFenceTrim(ctx, group, strconv.Itoa(n.fenceShare(group)))
}

func (n *Node) proposeFenceTrim(ctx context.Context, group int, args ...string) error {
	cmd := commands.EncodeCommand(nil, 0, append([]string{commands.FenceTrimName}, args...))
	_, err := n.raft.Group(uint32(group)).Propose(ctx, [][]byte{cmd})
	return err
}

// fenceShare is a group's part of the limit. The parts add up to the limit.
func (n *Node) fenceShare(group int) int {
	return (int(n.live.Int(fenceLimitSetting)) + n.groups - group) / n.groups
}
