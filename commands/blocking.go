package commands

import (
	"math"
	"time"

	"coordd/commands/core"
	"coordd/commands/internal/coordination/lock"
	"coordd/commands/internal/coordination/queue"
	"coordd/commands/internal/datatype/streams"
	"coordd/commands/internal/handler"
	"coordd/resp"
	"coordd/store"
)

// A command that waits for keys has a Data that never waits: it is the attempt,
// which answers null or the null array when there is nothing. That is what a
// transaction and a script run; for a client of its own, whoever makes it wait
// repeats the attempt when a key of it has been touched, until BlockTimeout.

// BlockTimeout tells whether a command whose row says Blocking would wait, and
// how long at most; 0 is for ever. What the attempt refuses does not wait.
func BlockTimeout(spec *core.Spec, args []string) (limit time.Duration, waits bool) {
	var ms int64
	var refusal resp.Reply
	switch spec.Name {
	case "reserve":
		ms, waits, refusal = queue.BlockTimeout(args)
	case "lock":
		ms, waits, refusal = lock.BlockTimeout(args)
	case "xread", "xreadgroup":
		ms, waits, refusal = streams.BlockTimeout(spec.Name, args)
	default:
		ms, refusal = handler.ParseBlockTimeout(args[timeoutAt(spec.Name, args)])
		waits = true
	}
	const most = int64(math.MaxInt64 / time.Millisecond) // some 292 years
	if refusal.IsError() || !waits {
		return 0, false
	}
	return time.Duration(min(ms, most)) * time.Millisecond, true
}

// Turns is what package block asks a command whose clients are served strictly in
// turn: the first in line alone, and as soon as its attempt succeeds. What such a
// command gives must come back by itself if the client has gone, as a lease does:
// it is given without asking whether the client is still there. Both run in
// entries of the log, on the client's database.
type Turns struct {
	// Enter is for a client whose attempt has yielded nothing and who is about to
	// wait. place sorts behind all places given before; Enter returns the place to
	// take, made of it, or an error in the place of waiting.
	Enter func(tx *store.Tx, args []string, place string) (taken string, refusal resp.Reply)
	// Leave is for a client that Enter gave a place, and that waits no more:
	// served, timed out, or gone.
	Leave func(tx *store.Tx, args []string)
}

// TurnsOf tells whether the clients of a command are served in turn, and how.
func TurnsOf(spec *core.Spec) (t Turns, inTurn bool) {
	if spec.Name != "lock" {
		return Turns{}, false
	}
	return Turns{Enter: lock.Enqueue, Leave: lock.Dequeue}, true
}

// timeoutAt is the position of the timeout: before numkeys where there is one,
// else behind everything.
func timeoutAt(name string, args []string) int {
	if name == "blmpop" || name == "bzmpop" {
		return 1
	}
	return len(args) - 1
}

// RenewReserved restarts the timeout of the tickets that a RESERVE with args handed
// out. They last for its PX, or for atLeast ms if that is longer.
func RenewReserved(tx *store.Tx, args, tickets []string, atLeast int64) {
	queue.Renew(tx, args, tickets, atLeast)
}

// Unreserve reverts a RESERVE whose reply was never sent, and reports whether any item
// returned to the list.
func Unreserve(tx *store.Tx, list string, tickets []string) bool {
	return queue.Unreserve(tx, list, tickets)
}

// DiscardReserved drops the items of a RESERVE whose reply was never sent, and reports whether there were any.
func DiscardReserved(tx *store.Tx, list string, tickets []string) bool {
	return queue.DiscardReserved(tx, list, tickets)
}

// ClaimProbe returns a read-only check of whether an XREADGROUP with CLAIM would claim
// an entry, or nil for any other command.
func ClaimProbe(spec *core.Spec, args []string) func(*store.Tx) bool {
	if spec.Name != "xreadgroup" {
		return nil
	}
	return streams.ClaimProbe(args)
}
