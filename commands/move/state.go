package move

import (
	"coordd/commands"
	"coordd/internal/machine/state/migration"
	"coordd/internal/slots"
	"coordd/store"
)

// This file re-exports the public names of the replicated side.

var (
	// ErrAborted means that the slots stay with the source.
	ErrAborted = migration.ErrAborted
	// ErrReleased means that it is too late to abort.
	ErrReleased = migration.ErrReleased
)

// Phase is how far a group has come with a move.
type Phase = migration.Phase

// The phases. A destination is Done once it serves the slots, and a source once it has purged them.
const (
	Copying  = migration.Copying
	Released = migration.Released // only at the source
	Done     = migration.Done
	Aborted  = migration.Aborted
)

// Record is a group's latest move in one direction, or the zero value.
type Record = migration.Record

// State is what a group knows about its slots.
type State = migration.State

// Claim is a set of slots whose data a group holds.
type Claim = migration.Claim

// Commands returns the internal commands of a move. table returns the table that they become part of.
func Commands(table func() *commands.Table) commands.Group { return migration.Commands(table) }

// Reset returns the log command that makes a restored or recovered group serve exactly set.
func Reset(set slots.Set) []byte { return migration.Reset(set) }

// Claims returns what a group serves and what it has released but not purged, or nil if it is unrestricted.
func Claims(tx *store.Tx) []Claim { return migration.Claims(tx) }

// Unpurged returns the released slots that a group still holds completely.
func Unpurged(tx *store.Tx) slots.Set { return migration.Unpurged(tx) }
