package errs

import (
	"strings"

	"coordd/internal/resputil"
	"coordd/resp"
	"coordd/store"
)

// Error replies. Clients match on these texts, and all nodes must agree on them.
var (
	WrongType       = resp.Error("WRONGTYPE Operation against a key holding the wrong kind of value")
	Syntax          = resputil.ErrSyntax
	NotInteger      = resputil.ErrNotInteger
	NotFloat        = resp.Error("ERR value is not a valid float")
	NotPositive     = resp.Error("ERR value is out of range, must be positive")
	OutOfRange      = resp.Error("ERR value is out of range")
	NoSuchKey       = resp.Error("ERR no such key")
	DBIndex         = resp.Error("ERR DB index is out of range")
	LongRange       = resp.Error("ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807")
	ManyCombined    = resp.Error("ERR the sets have too many elements together to be combined by one command")
	InvalidCursor   = resp.Error("ERR invalid cursor")
	Overflow        = resp.Error("ERR increment or decrement would overflow")
	NaNOrInf        = resp.Error("ERR increment would produce NaN or Infinity")
	ManyReplies     = resp.Error("ERR not carried out: too much is read at once beside writes; ask for less at a time")
	LargeReply      = resp.Error("ERR carried out, but the reply is too large beside writes; ask for less at a time")
	SortValues      = resp.Error("ERR all GET together would make more than 16777216 values")
	DumpFormat      = resp.Error("ERR Bad data format")
	CountPositive   = resp.Error("ERR count should be greater than 0")
	NumKeys         = resp.Error("ERR numkeys should be greater than 0")
	LimitNegative   = resp.Error("ERR LIMIT can't be negative")
	TimeoutNegative = resp.Error("ERR timeout is negative")
	TimeoutRange    = resp.Error("ERR timeout is out of range")
	CountNotAbove0  = resp.Error("ERR COUNT must be > 0")
	Ticket          = resp.Error("ERR ticket is not a positive integer or out of range")
)

// OOM is the reply to a command that may make memory grow while more is used than
// maxmemory allows.
var OOM = resp.Error("OOM command not allowed when used memory > 'maxmemory'.")

// OverBudget is the reply to a command that needs more memory than one request may use.
var OverBudget = resp.Error("OOM the request needs more memory than 'request-max-memory' allows; this command was not run")

// TooMuchWork is the reply to a request that needs more steps than it may take.
var TooMuchWork = resp.Error("ERR the request needs more work than 'request-max-steps' allows; nothing was changed")

// RepeatedReply replaces the reply of a write that names large values too many times.
var RepeatedReply = resp.Error("OOM the reply is larger than 'request-max-memory' allows; the command was run")

// Arity is the reply to a command with too few or too many arguments; name is the
// Spec's.
func Arity(name string) resp.Reply {
	return resp.Error("ERR wrong number of arguments for '" + name + "' command")
}

// Shown limits how many bytes of client input an error echoes.
const Shown = 128

// CText is what C's printf shows of s with a precision of limit.
func CText(s string, limit int) string {
	s, _, _ = strings.Cut(s, "\x00")
	return s[:min(len(s), limit)]
}

// FromStore converts a store error to a reply. Anything other than a wrong type is a
// broken invariant and stops the node.
func FromStore(err error) resp.Reply {
	if err != store.ErrWrongType {
		panic("commands: unexpected error of the store: " + err.Error())
	}
	return WrongType
}

// Printable formats a client's argument for an error message.
func Printable(word string) string {
	return "'" + resputil.OneLine(word[:min(len(word), Shown)]) + "'"
}

// Option is the reply to an unexpected argument of one of coordd's own commands. From
// feature version 6 on, handler.WithUsage replaces it.
func Option(name, word string) resp.Reply {
	return resp.Error("ERR syntax error at " + Printable(word) + ": no option of " + name + ", given twice, or without its value; COMMAND DOCS " + name + " shows the form")
}
