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
	return changes.New(changes.Config{Cluster: n.shards, ClusterID: func() string { return n.raft.Cluster() }, Idle: n.idleState, Sleep: n.blocker.Sleep})
}

// idleState implements changes.Config.Idle. A group that is about to get slots may only be
// electing its first leader, so it does not count as down until its voters are.
func (n *Node) idleState(index int) (idle, down bool) {
	id := index + firstGroup
	idle = !slices.Contains(n.groupsWithSlots(), id)
	return idle, idle && !n.raft.Route(uint32(id)).Ready() && (id > n.activeGroups() || n.isLost(id))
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
