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
	l := lua.Limits{Steps: int(n.live.Int(scriptStepsSetting)), Bytes: int(n.live.Int(scriptMemorySetting))}
	if l.Bytes == script.DefaultMaxMemory {
		l.Bytes = min(l.Bytes, n.budget.Bytes())
	}
	return l
}

// syncScriptLimits updates the limits of the groups that this node leads, until ctx ends.
func (n *Node) syncScriptLimits(ctx context.Context) {
	n.keepLogged(ctx, n.proposeScriptLimits, func(e *commands.Engine) bool {
		limits, settable := script.LimitsOf(e)
		return settable && limits != n.scriptLimits()
	})
}

func (n *Node) proposeScriptLimits(ctx context.Context, group int) error {
	return n.proposeSetting(ctx, group, func() []string { return script.SetLimits(n.scriptLimits()) })
}
