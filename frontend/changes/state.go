package changes

import (
	"coordd/commands"
	changesstate "coordd/commands/state/changes"
	"coordd/store"
)

// This file gives the replicated half, commands/state/changes, its public names.

// The default Limits.
const (
	DefaultRetention = changesstate.DefaultRetention
	DefaultMaxBytes  = changesstate.DefaultMaxBytes
)

// Limits bound the history of one group. They reach it through its log.
type Limits = changesstate.Limits

// LimitsOf returns the limits of a replica; ok is false at feature version 1.
func LimitsOf(e *commands.Engine) (l Limits, ok bool) { return changesstate.LimitsOf(e) }

// Usage returns a group's number of watches, and the size of its history as Limits counts it.
func Usage(tx *store.Tx) (watches, bytes int) { return changesstate.Usage(tx) }

// Commands returns CHANGES and its internal commands. The group must be the first with slot state
// that changes keys, so that watches arrive at a slot's destination before those changes.
func Commands() commands.Group { return changesstate.Commands() }

// EffectDecoders returns the decoders of this package's effects, by name.
func EffectDecoders() map[string]func([]byte) (any, error) { return changesstate.EffectDecoders() }
