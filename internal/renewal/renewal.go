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
	// Committed is the reply to an early renewal that has not been applied yet.
	Committed = "COMMITTED"
	// CommittedWire is Committed as a log replies it.
	CommittedWire = "+" + Committed + "\r\n"
)

// Timeout is how long it is of any use to propose a stall.Notice or logcmd.RenewLate.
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
