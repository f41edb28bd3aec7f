package lease

import (
	"coordd/commands"
	"coordd/internal/machine/state/leases"
	"coordd/store"
)

// Config connects leases to the rest of the command table.
type Config = leases.Config

// Commands returns LEASE and its internal commands. The group must precede that of the blocking
// commands in the table, so that a lease moves ahead of its waiters.
func Commands(cfg Config) commands.Group { return leases.Commands(cfg) }

// Count returns the number of leases that a group keeps.
func Count(tx *store.Tx) int { return leases.Count(tx) }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) { return leases.EffectDecoders() }
