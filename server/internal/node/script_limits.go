package node

import (
	"context"

	"coordd/commands"
	"coordd/commands/script"
	"coordd/commands/script/lua"
)

// Replicas must stop a script at the same step, so these settings reach each group
// through its log, as the fence limit does.
const (
	scriptStepsSetting  = "script-max-steps"
	scriptMemorySetting = "script-max-memory"
)

func (n *Node) scriptLimits() lua.Limits {
	return lua.Limits{Steps: int(n.live.Int(scriptStepsSetting)), Bytes: int(n.live.Int(scriptMemorySetting))}
}

// syncScriptLimits updates the limits of the groups that this node leads, until ctx ends.
func (n *Node) syncScriptLimits(ctx context.Context) {
	update := func() {
		for r := range n.led() {
			if limits, settable := script.LimitsOf(r.Engine); settable && limits != n.scriptLimits() {
				ctx, cancel := context.WithTimeout(ctx, n.settings.RequestTimeout)
				_ = n.proposeScriptLimits(ctx, r.ID) // retried in the next round
				cancel()
			}
		}
	}
	update()
	every(ctx, fenceTrimInterval, update)
}

func (n *Node) proposeScriptLimits(ctx context.Context, group int) error {
	// A node that lags would propose superseded limits.
	if err := n.syncSettings(ctx); err != nil {
		return err
	}
	cmd := commands.EncodeCommand(nil, 0, script.SetLimits(n.scriptLimits()))
	_, err := n.shard(group).Propose(ctx, [][]byte{cmd})
	return err
}
