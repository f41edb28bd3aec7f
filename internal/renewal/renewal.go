// Package renewal has what the layers of a node share to keep locks and leases through a slow command.
//
// While a group applies one, their expiry waits in all groups (Stall). Clients would still give up
// by their own clocks, so a renewal may ask to be confirmed once it is committed (submit.Options.Early).
// Between long commands, a group leaves time to replace dead holders (Gate).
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

// Timeout is how long it is of any use to propose a Notice or LateCommand.
const Timeout = time.Second

// IsCommitted reports whether a reply from a log is Committed.
func IsCommitted(wire []byte) bool { return string(wire) == CommittedWire }

// ErrCommitted ends an early proposal that is committed, but waits for a slow command.
var ErrCommitted = errors.New("the renewal is committed, but has not been applied yet")
