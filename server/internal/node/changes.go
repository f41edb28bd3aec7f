package node

import (
	"context"
	"slices"

	"coordd/commands"
	"coordd/commands/changes"
)

// Replicas must trim the same history, so these settings reach each group through its log, as the
// fence limit does.
const (
	changesRetentionSetting = "changes-retention"
	changesBytesSetting     = "changes-max-bytes"
)

func (n *Node) newChangeFeed() *changes.Service {
	n.background(n.syncChangesLimits)
	return changes.New(changes.Config{
		Cluster: n.shards, ClusterID: func() string { return n.raft.Cluster() }, State: n.groupState, Shortage: n.shortage, Sleep: n.blocker.Sleep,
	})
}

// groupState implements changes.Config.State.
func (n *Node) groupState(index int) changes.GroupState {
	switch id := index + firstGroup; {
	case slices.Contains(n.groupsWithSlots(), id):
		return changes.HasSlots
	case n.raft.Route(uint32(id)).Ready():
		return changes.Idle
	case n.lacksQuorum(id):
		return changes.IdleLost
	}
	return changes.IdleLeaderless
}

func (n *Node) changesLimits() changes.Limits {
	return changes.Limits{Retention: n.live.Int(changesRetentionSetting), MaxBytes: n.live.Int(changesBytesSetting)}
}

func (n *Node) syncChangesLimits(ctx context.Context) {
	n.keepLogged(ctx, n.proposeChangesLimits, func(e *commands.Engine) bool {
		limits, settable := changes.LimitsOf(e)
		return settable && limits != n.changesLimits()
	})
}

func (n *Node) proposeChangesLimits(ctx context.Context, group int) error {
	return n.proposeSetting(ctx, group, func() []string { return n.changesLimits().Command() })
}
