package crossgroup

import (
	"coordd/commands"
	"coordd/internal/machine/logcmd"
	"coordd/internal/machine/state/txn"
)

// This file gives the replicated side, package txn, its public names.

// ReadyName is a read without arguments that replies 1 if its group can apply the steps.
const ReadyName = logcmd.TxnReady

// Commands returns the internal commands of this package. table returns the table that they become
// part of.
func Commands(table func() *commands.Table) commands.Group { return txn.Commands(table) }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) { return txn.EffectDecoders() }
