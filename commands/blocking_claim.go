package commands

import (
	"coordd/commands/internal/datatype/streams"
	"coordd/store"
)

// ClaimProbe returns a read-only check of whether an XREADGROUP with CLAIM would claim
// an entry, or nil for any other command.
func ClaimProbe(spec *Spec, args []string) func(*store.Tx) bool {
	if spec.Name != "xreadgroup" {
		return nil
	}
	return streams.ClaimProbe(args)
}
