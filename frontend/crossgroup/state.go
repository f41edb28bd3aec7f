package crossgroup

import (
	"coordd/commands"
	crossgroupstate "coordd/commands/state/crossgroup"
	"coordd/internal/logcmd"
)

// This file gives the replicated side, commands/state/crossgroup, its public names.

// ReadyName is a read without arguments that replies 1 if its group can apply the steps.
const ReadyName = logcmd.TxnReady

// Commands returns the internal commands of this package. table returns the table that they become
// part of.
func Commands(table func() *commands.Table) commands.Group { return crossgroupstate.Commands(table) }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) { return crossgroupstate.EffectDecoders() }
