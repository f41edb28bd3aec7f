package node

import (
	"coordd/commands"
	"coordd/commands/script"
	"coordd/ring"
	"coordd/store"
)

// readOnlyScript implements session.Config.ReadOnlyScript.
func (n *Node) readOnlyScript(spec *commands.Spec, args []string) (readOnly bool) {
	id := firstGroup
	for i := range spec.Keys.In(args) {
		id = n.ring.Owner(ring.SlotOf(args[i]))
	}
	ctx, cancel := n.requestContext()
	defer cancel()
	now, err := n.raft.Group(uint32(id)).ReadIndex(ctx) // the script may just have been loaded
	if err != nil {
		return false
	}
	n.engines[id].Inspect(now, func(tx *store.Tx) { readOnly = script.NoWrites(tx, spec.Name, args[1]) })
	return readOnly
}
