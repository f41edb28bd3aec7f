package lease

import (
	"coordd/commands"
	leasestate "coordd/commands/state/lease"
	"coordd/store"
)

// Config connects leases to the rest of the command table.
type Config = leasestate.Config

// Commands returns LEASE and its internal commands. The group must precede that of the blocking
// commands in the table, so that a lease moves ahead of its waiters.
func Commands(cfg Config) commands.Group { return leasestate.Commands(cfg) }

// Count returns the number of leases that a group keeps.
func Count(tx *store.Tx) int { return leasestate.Count(tx) }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) { return leasestate.EffectDecoders() }
