package block

import (
	"coordd/commands"
	blockstate "coordd/commands/state/block"
	"coordd/store"
)

// Knows reports whether clients of a node wait in a group, as far as this node has applied the log. For a node
// that was removed, and so will never ask for them, kept replies count too.
func Knows(group *commands.Engine, node string, removed bool) (known bool) {
	group.Inspect(0, func(tx *store.Tx) { known = blockstate.HasClients(tx, node, removed) })
	return known
}
