package machine

import (
	"slices"

	"coordd/commands"
	"coordd/resp"
)

// Apply never runs a local command such as CLIENT or CONFIG, but it depends on their rows. A script may call
// PING, and gets different errors for a forbidden and an unknown command. ACL rules name them too. So a machine
// without a node has a placeholder for each: localCommands, which "make docs" copies from a node's table.

// withLocalCommands returns the replicated groups, then a node's other rows, then the placeholders for the rest.
func withLocalCommands(replicated, ofNode []commands.Group) []commands.Group {
	known := map[string]bool{}
	for _, g := range replicated {
		for _, spec := range g.Specs {
			known[spec.Name] = true
		}
	}
	all := replicated
	for _, g := range slices.Concat(ofNode, localCommands) {
		added := commands.Group{Name: g.Name}
		for _, spec := range g.Specs {
			if known[spec.Name] {
				continue
			}
			known[spec.Name] = true
			added.Specs = append(added.Specs, spec)
		}
		all = append(all, added)
	}
	return all
}

// placeholders returns a group of localCommands. The table requires a Since and a Summary, which apply never reads.
func placeholders(group string, specs []commands.Spec) commands.Group {
	for i := range specs {
		specs[i].Since = "coordd"
		specs[i].Summary = "Runs on a node."
	}
	return commands.Group{Name: group, Specs: specs}
}

// needsNode is the handler of a placeholder.
func needsNode(*commands.Client, []string) resp.Reply {
	return resp.Error("ERR this command needs a running node")
}
