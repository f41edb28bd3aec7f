package move

import (
	"coordd/commands"
	movestate "coordd/commands/state/move"
	"coordd/internal/slots"
	"coordd/store"
)

// This file re-exports the public names of the replicated side.

var (
	// ErrAborted means that the slots stay with the source.
	ErrAborted = movestate.ErrAborted
	// ErrReleased means that it is too late to abort.
	ErrReleased = movestate.ErrReleased
)

// Phase is how far a group has come with a move.
type Phase = movestate.Phase

// The phases. A destination is Done once it serves the slots, and a source once it has purged them.
const (
	Copying  = movestate.Copying
	Released = movestate.Released // only at the source
	Done     = movestate.Done
	Aborted  = movestate.Aborted
)

// Record is a group's latest move in one direction, or the zero value.
type Record = movestate.Record

// State is what a group knows about its slots.
type State = movestate.State

// Claim is a set of slots whose data a group holds.
type Claim = movestate.Claim

// Commands returns the internal commands of a move. table returns the table that they become part of.
func Commands(table func() *commands.Table) commands.Group { return movestate.Commands(table) }

// Reset returns the log command that makes a restored or recovered group serve exactly set.
func Reset(set slots.Set) []byte { return movestate.Reset(set) }

// Claims returns what a group serves and what it has released but not purged, or nil if it is unrestricted.
func Claims(tx *store.Tx) []Claim { return movestate.Claims(tx) }

// Unpurged returns the released slots that a group still holds completely.
func Unpurged(tx *store.Tx) slots.Set { return movestate.Unpurged(tx) }
