package commands

import (
	"math"

	"coordd/commands/core"
	"coordd/commands/internal/datatype/streams"
	"coordd/commands/internal/rollback"
	"coordd/commands/trait"
	"coordd/internal/budget"
	"coordd/internal/logcmd"
	"coordd/resp"
	"coordd/store"
)

// RunRead calls a function that only reads, under the limits of a request.
func RunRead(tx *store.Tx, read func() resp.Reply) resp.Reply {
	return core.RunRequest(&core.Spec{Flags: core.Read}, tx, read)
}

func limitsGroup() core.Group {
	return core.Group{Name: "server", Specs: []core.Spec{{
		Name: logcmd.RequestLimits, Arity: 3, Flags: core.Write | core.Internal, Since: "coordd", Data: core.SetLimits,
		Summary: "Sets the limits of a request.",
	}}}
}

// isRequest reports whether limits apply to a command as a whole. Internal wrappers stay outside
// them, so that ONCE records a refusal like any other reply.
func (t *Table) isRequest(spec *core.Spec, args []string) bool {
	if spec.Is(trait.Fence | trait.LeaseDo) {
		inner := DecodeRequest(args).Inner
		if wrapped, _ := t.Resolve(inner); wrapped != nil {
			return core.NeedsLimits(wrapped, inner)
		}
	}
	return core.NeedsLimits(spec, args)
}

// mayBeUndone predicts whether a log command takes a savepoint. A wrong answer only costs time.
func (t *Table) mayBeUndone(args []string) bool {
	args = DecodeRequest(args).Command
	spec, _ := t.Resolve(args)
	return args[0] == ExecName || args[0] == ViewName || spec != nil && spec.Flags&core.Write != 0 && t.isRequest(spec, args)
}

// RunPerCommand is Run for a transaction that cannot be refused as a whole, as when other groups
// commit their parts of it. Its commands share the limits, and are refused one by one.
func (t *Table) RunPerCommand(tx *store.Tx, args []string) resp.Reply {
	tx.Cost().PerCommand = true
	defer func() { tx.Cost().PerCommand = false }()
	return t.Run(tx, args)
}

// MayExceedLimits reports whether a command of a transaction can use much more than its size shows.
func MayExceedLimits(spec *core.Spec, args []string) bool {
	return core.NeedsLimits(spec, args) || !core.OnlyWrites(spec, args) && !spec.Is(trait.Counter)
}

// Usage is what a request has been charged.
type Usage struct{ Steps, Bytes int }

// Add adds that of another part of the request.
func (u *Usage) Add(other Usage) {
	u.Steps += other.Steps
	u.Bytes += other.Bytes
}

// RunTrial calls run, in apply, for a request that has had some usage before. It returns the total, and undoes
// everything but the work, by which other clients get their turn.
func RunTrial(tx *store.Tx, before Usage, run func()) (total Usage) {
	rollback.Of(tx).Try(tx, func() {
		cost := tx.Cost()
		*cost = store.Cost{Budget: cost.Budget, Account: budget.Account{Steps: before.Steps, Effects: before.Bytes}}
		run()
		total = Usage{cost.Account.Steps, cost.Account.Bytes()}
	})
	tx.Cost().Work += max(0, total.Steps-before.Steps)
	return total
}

// RunAdmitted is Run for a transaction that has passed RunTrial. Within RunPerCommand it has no limits.
func (t *Table) RunAdmitted(tx *store.Tx, args []string) resp.Reply {
	const unlimited = math.MaxInt / (2 * budget.Shares)
	if cost := tx.Cost(); cost.PerCommand {
		limited := cost.Budget
		cost.Budget = unlimited
		cost.Account.Open(budget.Limits{Steps: unlimited, Bytes: unlimited})
		defer func() {
			cost.Account.Close()
			cost.Budget = limited
		}()
	}
	return t.Run(tx, args)
}

// SetStreamLimits returns the log command that sets a group's limits for streams.
// It requires feature version 3.
func SetStreamLimits(l store.StreamLimits) []string { return streams.SetLimits(l) }
