package commands_test

import (
	"testing"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
)

// Embedded nodes build their tables at the same time, and from the same rows.
func TestNewTableLeavesItsRowsUnchanged(t *testing.T) {
	specs := []core.Spec{
		{Name: "box", Arity: -2, Since: "1", Summary: "A container.", Traits: trait.AwaitsData},
		{Name: "box|get", Arity: 2, Since: "1", Summary: "A subcommand.", Flags: core.Read, Data: nothing},
	}
	table := commands.NewTable(core.Group{Name: "test", Specs: specs})
	if sub, _ := table.Resolve([]string{"box", "get"}); !sub.Is(trait.AwaitsData) {
		t.Error("the subcommand lacks its container's trait")
	}
	if specs[1].Traits != 0 {
		t.Error("the caller's row was changed")
	}
}
