package commands

import (
	"coordd/commands/internal/datatype/streams"
	"coordd/store"
)

// SetStreamNodeLimits returns the log command that sets the size of a group's stream nodes.
// It requires feature version 3.
func SetStreamNodeLimits(l store.StreamNodeLimits) []string { return streams.SetNodeLimits(l) }
