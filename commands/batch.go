package commands

import (
	"coordd/commands/core"
	"coordd/commands/trait"
)

// ClassOf returns the class of a batch that has only this command.
func ClassOf(spec *core.Spec) core.BatchClass {
	switch {
	case spec.Is(trait.Renews): // including UNLOCK, or a LOCK could overtake its owner's UNLOCK that has timed out
		return core.RenewalBatch
	case spec.Is(trait.CheapWrite), spec.Flags&core.Fast != 0:
		return core.FastBatch
	}
	return core.SlowBatch
}
