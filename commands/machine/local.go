package machine

import (
	"slices"

	"coordd/commands/core"
	"coordd/resp"
)

// Apply never runs a local command such as CLIENT or CONFIG, but it depends on their rows. A script may call
// PING, and gets different errors for a forbidden and an unknown command. ACL rules name them too. So a machine
// without a node has a placeholder for each: localCommands, which "make docs" copies from a node's table.

// withLocalCommands returns the replicated groups, then a node's other rows, then the placeholders for the rest.
// Two rows of a node with one name both stay, so that the table refuses them.
func withLocalCommands(replicated, ofNode []core.Group) []core.Group {
	return appendUnknown(appendUnknown(replicated, ofNode), localCommands)
}

// appendUnknown appends the rows of more whose names are not in groups.
func appendUnknown(groups, more []core.Group) []core.Group {
	known := map[string]bool{}
	for _, g := range groups {
		for _, spec := range g.Specs {
			known[spec.Name] = true
		}
	}
	for _, g := range more {
		unknown := slices.DeleteFunc(slices.Clone(g.Specs), func(spec core.Spec) bool { return known[spec.Name] })
		groups = append(groups, core.Group{Name: g.Name, Specs: unknown})
	}
	return groups
}

// placeholders returns a group of localCommands. The table requires a Since and a Summary, which apply never reads.
func placeholders(group string, specs []core.Spec) core.Group {
	for i := range specs {
		specs[i].Since = "coordd"
		specs[i].Summary = "Runs on a node."
	}
	return core.Group{Name: group, Specs: specs}
}

// needsNode is the handler of a placeholder.
func needsNode(*core.Client, []string) resp.Reply {
	return resp.Error("ERR this command needs a running node")
}
