package commands

import (
	"coordd/commands/core"
	"coordd/commands/internal/coordination/once"
	"coordd/commands/internal/handler"
	"coordd/internal/features"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// onceHead is where the command stands in the arguments of ONCE.
const onceHead = 4

// RefuseName is the internal command "coordd.refuse text", which replies with an error. Under
// Request.Once it stands in for a command that its node has refused.
const RefuseName = logcmd.Refuse

// StaleOnce is the error reply to a request that has been acknowledged.
const StaleOnce = once.Stale

type (
	// OnceRequest identifies a write that was sent with ONCE. Its Encode gives Request.Once.
	OnceRequest = once.Request
	// LoggedOnce is an OnceRequest in apply.
	LoggedOnce = once.Logged
)

// ParseOnce reads the head that CutOnce returns.
func ParseOnce(user string, head []string) (r OnceRequest, invalid resp.Reply) {
	return once.Parse(user, head)
}

// DecodeOnce reads Request.Once.
func DecodeOnce(text string) LoggedOnce { return once.Decode(text) }

// OnceLimits bound what a group keeps for ONCE.
type OnceLimits = once.Limits

// The defaults of once-retention, in seconds, and once-max-memory.
const (
	DefaultOnceRetention = once.DefaultRetention
	DefaultOnceMaxBytes  = once.DefaultMaxBytes
)

// OnceUsage returns a group's limits, its number of sessions, and their size in bytes.
func OnceUsage(tx *store.Tx) (limits OnceLimits, sessions, bytes int) {
	limits, size := once.Usage(tx)
	return limits, once.Sessions(tx), int(size)
}

// CutOnce splits ONCE into "session seq acked" and its command. For anything else it returns nil and args.
func CutOnce(args []string) (head, command []string) {
	if len(args) > onceHead && handler.IsKeyword(args[0], "ONCE") {
		return args[1:onceHead], args[onceHead:]
	}
	return nil, args
}

// onceGroup has the row that describes ONCE to clients, and those that a session turns it into.
func (t *Table) onceGroup() core.Group {
	const internal = core.Write | core.Internal
	return core.Group{Name: "coordination", BeginEntry: once.Expire, Specs: []core.Spec{
		{
			Name: "once", Arity: -onceHead - 1, Flags: core.Write | core.InSession | core.NoScript | core.Movable, SinceFeature: features.V3, Keys: core.Keys{Find: t.onceKeys}, Since: "coordd",
			Syntax:  "session seq acked command [arg ...]",
			Summary: "Runs a write exactly once, and answers its repeats with the same reply.",
		},
		{Name: logcmd.Once, Arity: -3, Flags: internal, SinceFeature: features.V3, Since: "coordd", Data: t.runOnce, Summary: "Runs a command unless it has a record."},
		{
			Name: logcmd.Refuse, Arity: 2, Flags: internal, SinceFeature: features.V3, Since: "coordd", Summary: "Replies with an error.",
			Data: func(_ *store.Tx, args []string) resp.Reply { return resp.Error(args[1]) },
		},
		{Name: logcmd.OnceLimits, Arity: 3, Flags: internal, SinceFeature: features.V3, Since: "coordd", Data: once.SetLimits, Summary: "Sets the limits of ONCE."},
	}}
}

func (t *Table) onceKeys(args []string) (keys []int) {
	_, command := CutOnce(args)
	if nested, _ := CutOnce(command); nested != nil || len(command) == len(args) {
		return nil
	}
	if spec, _ := t.Resolve(command); spec != nil {
		for i := range spec.Keys.In(command) {
			keys = append(keys, onceHead+i)
		}
	}
	return keys
}

// runOnce records every reply but those after which the sender routes the command again.
func (t *Table) runOnce(tx *store.Tx, args []string) resp.Reply {
	r, command := once.Decode(args[1]), args[2:]
	if served, restricted := tx.Slots().Served(); restricted {
		// Run would apply a DEL to those of its keys that are still here.
		if spec, _ := t.resolve(command, tx.FeatureVersion()); !served.Has(r.Slot) || spec != nil && !Serves(tx, spec, command) {
			return WrongGroup()
		}
	}
	if tx.Holds().Any() && tx.Holds().Has(r.ID()) { // by an attempt across groups that has not recorded its reply yet
		return core.Held(r.ID())
	}
	if r.Waits && t.endWait != nil {
		t.endWait(tx, r.ID())
	}
	if reply, done := r.Begin(tx); done {
		return reply
	}
	reply := t.Run(tx, command)
	if !IsWrongGroup(reply) && !(IsUnconfirmedLease(reply) && command[0] == LeaseAsName) {
		r.Record(tx, reply)
	}
	return reply
}
