// Package renewal has the names and values that the layers of a node share to keep locks and leases through
// a slow command. ARCHITECTURE.md follows one renewal through them.
//
// Apply imports this package, so it has no clock or goroutine. Package stall has the timers.
package renewal

import (
	"errors"
	"time"
)

const (
	// Command is the log command around an early renewal. Holds do not refuse it.
	Command = "coordd.renew"
	// Committed is the reply to an early renewal that has not been applied yet.
	Committed = "COMMITTED"
	// CommittedWire is Committed as a log replies it.
	CommittedWire = "+" + Committed + "\r\n"
	// LateCommand is "coordd.renew-late ms renewal...", for a renewal whose reply has taken so long.
	LateCommand = "coordd.renew-late"
	// PostponeCommand is "coordd.postpone id ms", which calls store.Tx.PostponeLeases.
	PostponeCommand = "coordd.postpone"
	// PauseCommand stops a group's lease clock for some milliseconds.
	PauseCommand = "coordd.txn-pause"
)

// Timeout is how long it is of any use to propose a stall.Notice or LateCommand.
const Timeout = time.Second

// IsCommitted reports whether a reply from a log is Committed.
func IsCommitted(wire []byte) bool { return string(wire) == CommittedWire }

// ErrCommitted ends an early proposal that is committed, but waits for a slow command.
var ErrCommitted = errors.New("the renewal is committed, but has not been applied yet")

// A Signature is what a command has in common with its repeats, which a stall.Gate defers.
type Signature struct {
	Name string // of the command; for a script its text, digest or function name
	Key  string // the first
}
