package commands

import (
	"coordd/commands/core"
	"coordd/commands/internal/coordination/pick"
	"coordd/commands/internal/datatype/sets"
	"coordd/commands/internal/datatype/streams"
)

// IsDifference reports whether the named set command computes a difference, and so
// looks up each element of the first set in all the others.
func IsDifference(name string) bool { return sets.IsDifference(name) }

// HasBlock reports whether a command is XREAD or XREADGROUP with the option BLOCK,
// and nothing wrong before it: Redis refuses that to scripts.
func HasBlock(args []string) bool { return streams.HasBlock(args) }

// IsPickWithoutTickets reports whether a command is a valid PICK that issues no tickets.
func IsPickWithoutTickets(spec *core.Spec, args []string) bool {
	return spec.Name == "pick" && pick.LacksTickets(args)
}
