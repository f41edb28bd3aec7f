package commands

import (
	"coordd/commands/internal/datatype/streams"
	"coordd/store"
)

// SetStreamLimits returns the log command that sets a group's limits for streams.
// It requires feature version 3.
func SetStreamLimits(l store.StreamLimits) []string { return streams.SetLimits(l) }
