package node

import (
	"coordd/commands"
	"coordd/commands/script"
	"coordd/resp"
	"coordd/store"
)

// noWritesName is the internal read "coordd.no-writes command script".
const noWritesName = "coordd.no-writes"

func scriptFlagCommands() commands.Group {
	return commands.Group{Name: "script flags", Specs: []commands.Spec{{
		Name: noWritesName, Arity: 3, Flags: commands.Read | commands.Internal, Since: "coordd",
		Summary: "Reports whether a script or function declares no-writes.",
		Data:    func(tx *store.Tx, args []string) resp.Reply { return resp.Bool(script.NoWrites(tx, args[1], args[2])) },
	}}}
}

// readOnlyScript implements session.Config.ReadOnlyScript.
func (n *Node) readOnlyScript(spec *commands.Spec, args []string) bool {
	ctx, cancel := n.requestContext()
	defer cancel()
	cmd := commands.EncodeCommand(nil, 0, []string{noWritesName, spec.Name, args[1]})
	replies, err := n.shards.Group(n.owner(slotOfKeys(spec, args))).View(ctx, [][]byte{cmd})
	return err == nil && replies[0].Int == 1
}
