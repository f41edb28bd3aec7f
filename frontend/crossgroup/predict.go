package crossgroup

import (
	"slices"

	"coordd/commands"
	"coordd/frontend/shard"
)

// MayRefuse reports whether a transaction would be refused for its mix of commands if each slot
// were in a group of its own.
func MayRefuse(table *commands.Table, calls []commands.Call) bool {
	if !slices.ContainsFunc(calls, func(c commands.Call) bool { return refusalOf(parse(table, c)).IsError() }) {
		return false
	}
	p := &plan{table: table, slots: &shard.Map{}, groupPerSlot: true, claimed: map[string]bool{}}
	return !p.split(calls)
}
