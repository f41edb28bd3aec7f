// Package renewal has the names and values that the layers of a node share to keep locks and leases through
// a slow command. ARCHITECTURE.md follows one renewal through them.
//
// A holder must not only keep its lock, but also hear that it has. A renewal with EARLY is answered with
// [Committed] during the slow command, for about its first minute, unless slots are leaving the group.
// Any other reply waits for apply. If that takes over a second, the TTL counts from the reply, because the
// client could not send its next renewal (frontend/session/late.go). The same goes for a MULTI of up to 32
// fast commands in one group, but not for a script or WAIT.
//
// A renewal is not protected before it is proposed: while it is pipelined behind reads at a follower that
// lags by seconds, or is in a script that waits its turn behind several slow ones. With several groups,
// each LEASE DO first reads its lease, also in a MULTI. A lock or lease can also be lost if its slot moves
// during a slow command while round trips between nodes take hundreds of milliseconds.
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
