package node

import (
	"context"

	"coordd/commands"
)

// keepLogged proposes a setting in each group that this node leads and whose value is outdated, until
// ctx ends.
func (n *Node) keepLogged(ctx context.Context, propose func(ctx context.Context, group int) error, outdated func(*commands.Engine) bool) {
	update := func() {
		for r := range n.led() {
			if outdated(r.Engine) {
				ctx, cancel := context.WithTimeout(ctx, n.settings.RequestTimeout)
				_ = propose(ctx, r.ID) // retried in the next round
				cancel()
			}
		}
	}
	update()
	every(ctx, fenceTrimInterval, update)
}

// proposeSetting logs the command that carries a setting's current value to a group.
func (n *Node) proposeSetting(ctx context.Context, group int, command func() []string) error {
	// A node that lags would propose a superseded value.
	if err := n.syncSettings(ctx); err != nil {
		return err
	}
	_, err := n.shard(group).Propose(ctx, [][]byte{commands.EncodeCommand(nil, 0, command())})
	return err
}
