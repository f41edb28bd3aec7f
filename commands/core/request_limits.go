package core

import (
	"cmp"
	"encoding/binary"
	"strconv"
	"strings"

	"coordd/commands/errs"
	"coordd/commands/internal/rollback"
	"coordd/commands/trait"
	"coordd/internal/budget"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// The limits of a group whose log has not set others. They are part of feature version 4.
const (
	DefaultMaxSteps = 1_000_000_000
	MaxBudget       = 1 << 30
)

// RequestLimits are request-max-steps and request-max-memory, as a group's log has set them. A batch
// carries its own memory budget.
type RequestLimits struct{ Steps, Budget int }

const limitsKey = "request limits" // a key of store.System

// Command returns the log command that sets l.
func (l RequestLimits) Command() []string {
	return []string{logcmd.RequestLimits, strconv.Itoa(l.Steps), strconv.Itoa(l.Budget)}
}

// SetLimits implements logcmd.RequestLimits.
func SetLimits(tx *store.Tx, args []string) resp.Reply {
	var value []byte
	for _, arg := range args[1:] {
		n, _ := strconv.ParseUint(arg, 10, 64) // written by Command
		value = binary.BigEndian.AppendUint64(value, n)
	}
	tx.On(store.System).Set(limitsKey, string(value))
	return resp.OK
}

// LimitsOf returns the limits of a transaction's group.
func LimitsOf(tx *store.Tx) RequestLimits {
	value, ok, _ := tx.On(store.System).Get(limitsKey)
	if !ok {
		return RequestLimits{DefaultMaxSteps, MaxBudget}
	}
	return RequestLimits{int(binary.BigEndian.Uint64([]byte(value))), int(binary.BigEndian.Uint64([]byte(value[8:])))}
}

// LimitsState copies a group's limits.
var LimitsState = KeyState{
	Name: limitsKey, Kind: store.NeedsSettings,
	Export: func(tx *store.Tx, _ string) string {
		value, _, _ := tx.On(store.System).Get(limitsKey)
		return value
	},
	Import: func(tx *store.Tx, _, value string) { tx.On(store.System).Set(limitsKey, value) },
}

// NeedsLimits reports whether a command that is sent alone runs under RunRequest. The others cost no
// more than the size of the request shows, or must not be refused by one group and run by another.
func NeedsLimits(s *Spec, args []string) bool {
	const manyArguments = 1 << 10 // the count from which a read may hold up writes
	switch {
	case s.Flags&Internal != 0:
		return false
	case s.Unbounded != nil:
		return s.Unbounded(args)
	case s.Flags&Write != 0 && (s.Flags&(AllShards|PubSub) != 0 || s.Is(trait.FollowsLease|trait.CheapWrite)):
		return false
	}
	return s.Flags&Fast == 0 || s.Flags&Read != 0 && len(args) > manyArguments
}

// Always is a Spec.Unbounded for every call.
func Always([]string) bool { return true }

// LongerThan returns a Spec.Unbounded for calls with more than n arguments, counting the name.
func LongerThan(n int) func([]string) bool { return func(args []string) bool { return len(args) > n } }

// HasOption returns a Spec.Unbounded for calls that have one of the options at or after a position.
func HasOption(from int, options ...string) func([]string) bool {
	return func(args []string) bool {
		for _, arg := range args[from:] {
			for _, option := range options {
				if strings.EqualFold(arg, option) {
					return true
				}
			}
		}
		return false
	}
}

// loggedCopies is how often a reply from apply exists on its way to a client: in the replica's result,
// in the leader's message and in the client's protocol.
const loggedCopies = 3

// The limits of a read under store.Cost.Brief.
const briefSteps, briefBytes = 50_000, 64 << 10

// MayLimit reports whether a request can be put under limits now.
func MayLimit(tx *store.Tx) bool {
	return !tx.Account().IsOpen() && (!tx.IsWriter() || tx.FeatureVersion() >= features.V4 && rollback.Of(tx) != nil)
}

// RunRequest calls run, which runs one command, under the limits of a request. At a limit it undoes the
// command and returns an error. Requests that share a store.Cost share the limits.
func RunRequest(s *Spec, tx *store.Tx, run func() resp.Reply) resp.Reply {
	if !MayLimit(tx) {
		return run()
	}
	r := request{tx: tx, limits: limitsFor(tx), writes: s.Flags&Write != 0, streamed: !tx.Cost().PerCommand}
	if tx.Cost().Brief && !r.writes && !s.Is(trait.Script) {
		r.limits = budget.Limits{Steps: min(r.limits.Steps, briefSteps), Bytes: min(r.limits.Bytes, briefBytes)}
	}
	return r.run(func() (resp.Reply, bool) { return run(), false })
}

// RunTransaction is RunRequest for a transaction, which may also ask to be undone. It requires MayLimit.
func RunTransaction(tx *store.Tx, run func() (reply resp.Reply, undo bool)) resp.Reply {
	return request{tx: tx, limits: limitsFor(tx), writes: true}.run(run)
}

func limitsFor(tx *store.Tx) budget.Limits {
	l := LimitsOf(tx)
	return budget.Limits{Steps: l.Steps, Bytes: budget.Shares * cmp.Or(tx.Cost().Budget, l.Budget)}
}

type request struct {
	tx       *store.Tx
	limits   budget.Limits
	writes   bool
	streamed bool // from a view, its reply is sent without a copy
}

func (r request) run(run func() (resp.Reply, bool)) (reply resp.Reply) {
	cost := r.tx.Cost()
	before, kept := *cost, false
	attempt := func() (reply resp.Reply, undo bool) {
		if r.tx.IsWriter() {
			cost.ReplyCopies = loggedCopies
		} else if !r.streamed {
			cost.ReplyCopies = 1
		}
		cost.Account.Refunds.Enabled = r.tx.FeatureVersion() >= features.V5
		cost.Account.Refunds.Exact = r.tx.FeatureVersion() >= features.V6
		cost.Account.Open(r.limits)
		if exceeded := budget.Catch(func() { reply, undo = run() }); exceeded != budget.None {
			return limitError(exceeded), true
		}
		kept = !undo
		return reply, undo
	}
	if r.writes && r.tx.IsWriter() {
		reply = rollback.Of(r.tx).Run(r.tx, attempt)
	} else {
		reply, _ = attempt()
	}
	if !kept { // some replicas have skipped it, so it has a fixed price
		*cost = before
		if cost.Account.Steps += r.limits.Steps / budget.Shares; reply.Str == errs.TooMuchWork.Str {
			cost.Account.Steps = r.limits.Steps
		}
	}
	cost.Account.Close()
	return reply
}

// limitError returns the reply to a request that has exceeded a limit.
func limitError(exceeded budget.Exceeded) resp.Reply {
	if exceeded == budget.Steps {
		return errs.TooMuchWork
	}
	return errs.OverBudget
}

// IsLimitError reports whether a reply is one of limitError's.
func IsLimitError(reply resp.Reply) bool {
	return reply.IsError() && (reply.Str == errs.OverBudget.Str || reply.Str == errs.TooMuchWork.Str)
}

// Run calls Data. It charges the request for the command and its reply, however that was built, and
// emits keymiss events ahead of the command's other events.
//
// A reply is copied in each function that passes it on, so the usual path has few of them.
func (s *Spec) Run(tx *store.Tx, args []string) (reply resp.Reply) {
	charged, working := tx.Account().Counting() && s.Flags&Internal == 0, tx.Account().Working
	if charged {
		tx.Account().BeginCommand(len(args), s.Is(trait.Streaming))
	}
	if tx.Wanted()&uint32(MissEvents) != 0 && s.reportsMisses(args) {
		reply = s.runReportingMisses(tx, args)
	} else {
		reply = s.runTracked(tx, args)
	}
	if charged {
		chargeReply(tx, &reply, working)
	}
	return reply
}

// RunUntracked is Spec.Run without statistics and keymiss events.
func RunUntracked(s *Spec, tx *store.Tx, args []string) resp.Reply {
	if !tx.Account().Counting() {
		return s.Data(tx, args)
	}
	working := tx.Account().Working
	tx.Account().BeginCommand(len(args), s.Is(trait.Streaming))
	reply := s.Data(tx, args)
	chargeReply(tx, &reply, working)
	return reply
}

// chargeReply ends a command that began with so much working memory.
func chargeReply(tx *store.Tx, reply *resp.Reply, working int) {
	const headBytes = 6 // the header of an element on the wire
	a := tx.Account()
	values, text := reply.Count()
	if tx.Cost().ReplyCopies > 0 && tx.IsWriter() && tx.Cost().Replies+text > MaxReplyBytes {
		a.Allocate(a.Available() + 1) // the reply would not fit a message between nodes
	}
	a.Working = working // only the reply is left
	a.Allocate(values*ReplyElementBytes + int(tx.Cost().ReplyCopies)*(values*headBytes+text))
}
