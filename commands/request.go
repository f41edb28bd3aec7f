package commands

import (
	"iter"
	"slices"
	"strconv"

	"coordd/commands/core"
	"coordd/commands/internal/handler"
	"coordd/internal/logcmd"
)

// The internal commands "coordd.usage algorithm n (db key idle freq)... command arg..." and
// "coordd.notouch command arg...", which package commands/state/evict applies.
const (
	UsageName   = logcmd.Usage
	NoTouchName = logcmd.NoTouch
	UsageFields = 4 // for each key
)

// Request is a client's command with the metadata that travels with it to its group.
//
// In the log, each item of metadata is an internal command that wraps the rest, in the order of
// the fields below. Apply runs them from the outside in, each by its own row, because the rows
// belong to different features and feature versions. All other code uses DecodeRequest.
//
// A new wrapper needs a field here, a case in decodeWrapper and Encode, and a row. One that is logged
// as the client sent it, like FENCE, is decoded in DecodeRequest instead, and is added to Inner.
type Request struct {
	Origin    string        // FromName: the process that reports the calls of a script
	After     string        // logcmd.After: an encoded Ordered
	Shortage  core.Shortage // what the group's nodes have run out of
	Full      bool          // FullName: the node was above maxmemory
	NoTouch   bool          // NoTouchName: CLIENT NO-TOUCH
	Usage     []string      // UsageName: its arguments
	Author    string        // ByName
	Slots     string        // SlotsName: the slots to run on
	Once      string        // logcmd.Once: the session and seq of ONCE
	User      []string      // AsName: name, rules, origin and client ID
	LeaseUser []string      // LeaseAsName: name and flags
	View      bool          // the wrappers are in their read-only form

	// Command is what the client sent, or an encoded Transaction. Encode also accepts a
	// command that already has the later wrappers.
	Command []string

	// DecodeRequest derives these from Command, which they alias.
	Lease  string   // the ID in LEASE DO
	Leased []string // Command without LEASE DO
	Inner  []string // Leased without FENCE
}

// DecodeRequest unwraps a command. It does not allocate, and the result aliases args.
func DecodeRequest(args []string) (r Request) {
	for n := r.decodeWrapper(args); n > 0; n = r.decodeWrapper(args) {
		args = args[n:]
	}
	r.Command = args
	if len(args) > leaseDoHead && handler.IsKeyword(args[0], "LEASE") && handler.IsKeyword(args[1], "DO") {
		r.Lease, args = args[2], args[leaseDoHead:]
	}
	r.Leased = args
	if len(args) > fencedAt && handler.IsKeyword(args[0], "FENCE") {
		args = args[fencedAt:]
	}
	r.Inner = args
	return r
}

// decodeWrapper returns the length of the internal wrapper that args begin with, or 0.
func (r *Request) decodeWrapper(args []string) (n int) {
	if len(args) < 2 {
		return 0
	}
	switch name, left := args[0], len(args)-1; {
	case name == FromName && left >= 2:
		n, r.Origin = 2, args[1]
	case name == logcmd.After && left >= 2:
		n, r.After = 2, args[1]
	case name == logcmd.Short && left >= 2:
		shortage, _ := strconv.ParseUint(args[1], 10, 8)
		n, r.Shortage = 2, core.Shortage(shortage)
	case name == FullName:
		n, r.Full = 1, true
	case name == NoTouchName || name == NoTouchViewName:
		n, r.NoTouch, r.View = 1, true, name == NoTouchViewName
	case name == UsageName && left >= 3:
		if keys, err := strconv.Atoi(args[2]); err == nil && keys >= 0 && keys <= (left-3)/UsageFields {
			n = 3 + keys*UsageFields
			r.Usage = args[1:n]
		}
	case name == ByName && left >= 2:
		n, r.Author = 2, args[1]
	case (name == SlotsName || name == SlotsViewName) && left >= 2:
		n, r.Slots, r.View = 2, args[1], name == SlotsViewName
	case name == logcmd.Once && left >= 2:
		n, r.Once = 2, args[1]
	case (name == AsName || name == AsViewName) && left >= AsHead:
		n, r.User, r.View = AsHead, args[1:AsHead], name == AsViewName
	case (name == LeaseAsName || name == LeaseAsViewName) && left >= leaseAsHead:
		n, r.LeaseUser, r.View = leaseAsHead, args[1:leaseAsHead], name == LeaseAsViewName
	}
	return n
}

// Encode returns Command inside the wrappers for the fields that are set. Without any it
// returns Command itself.
func (r Request) Encode() []string {
	head := make([]string, 0, 16)
	wrap := func(set bool, name, viewName string, fields ...string) {
		if set && r.View {
			name = viewName
		}
		if set {
			head = append(append(head, name), fields...)
		}
	}
	wrap(r.Origin != "", FromName, FromName, r.Origin)
	wrap(r.After != "", logcmd.After, logcmd.After, r.After)
	wrap(r.Shortage != 0, logcmd.Short, logcmd.Short, strconv.Itoa(int(r.Shortage)))
	wrap(r.Full, FullName, FullName)
	wrap(r.NoTouch, NoTouchName, NoTouchViewName)
	wrap(r.Usage != nil, UsageName, UsageName, r.Usage...)
	wrap(r.Author != "", ByName, ByName, r.Author)
	wrap(r.Slots != "", SlotsName, SlotsViewName, r.Slots)
	wrap(r.Once != "", logcmd.Once, logcmd.Once, r.Once)
	wrap(r.User != nil, AsName, AsViewName, r.User...)
	wrap(r.LeaseUser != nil, LeaseAsName, LeaseAsViewName, r.LeaseUser...)
	if len(head) == 0 {
		return r.Command
	}
	return slices.Concat(head, r.Command)
}

// Requests yields the decoded commands of a transaction, or else the command itself, each with
// its database. db is that of the outer command.
func Requests(db int, args []string) iter.Seq2[int, Request] {
	return func(yield func(int, Request) bool) {
		r := DecodeRequest(args)
		if name := r.Command[0]; name != ExecName && name != ViewName {
			yield(db, r)
			return
		}
		for _, c := range TransactionCalls(r.Command) {
			if !yield(c.DB, DecodeRequest(c.Args)) {
				return
			}
		}
	}
}

// ReadThroughLog returns a copy of a read, or of a read-only transaction, whose scripts report
// their ACL denials as effects of a log entry.
func ReadThroughLog(args []string) []string {
	args = slices.Clone(args)
	calls := []Call{{Args: args}}
	if args[0] == ViewName {
		calls = TransactionCalls(args)
	}
	for _, c := range calls {
		if c.Args[0] == AsViewName {
			c.Args[0] = AsName
		}
	}
	return args
}
