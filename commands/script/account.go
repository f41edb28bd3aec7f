package script

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/errs"
	"coordd/commands/script/lua"
	"coordd/internal/budget"
	"coordd/resp"
	"coordd/store"
)

var errCallsMemory = resp.Error("OOM the script's commands need more memory than 'request-max-memory' or its own limit allows" +
	commands.ScriptLimitPrefix + "memory); nothing was changed")

// account puts the commands that a script calls under the request's budget.Account, with the script's
// limits. The interpreter's own count has only estimates of their cost.
type account struct {
	cost    *store.Cost // nil if the request has no limits
	request store.Cost  // as it was before the script
	limits  budget.Limits
}

func openAccount(tx *store.Tx, l lua.Limits) account {
	// The store's prices are higher than the interpreter's estimates, which a lowered limit was chosen for.
	const margin = 32
	cost := tx.Cost()
	if !cost.Account.IsOpen() {
		return account{}
	}
	a := account{cost: cost, request: *cost, limits: budget.Limits{
		Steps: max(l.Steps, min(margin*min(l.Steps, DefaultMaxSteps), DefaultMaxSteps-cost.Work)),
		Bytes: max(cost.Account.Limits().Bytes, budget.Shares*min(l.Bytes, 1<<50)),
	}}
	cost.Account.Steps, cost.Direct, cost.ReplyCopies = 0, false, 0
	if cost.Account.Monitor != nil && !tx.IsWriter() {
		cost.Account.Monitor = neverQueued{cost.Account.Monitor}
	}
	cost.Account.Open(a.limits)
	cost.Account.SetCounting(false)
	return a
}

// neverQueued keeps a script from waiting for a large read, which may be waiting for its place in host.views.
type neverQueued struct{ budget.Monitor }

func (neverQueued) Large() {}

// call runs a command. The interpreter counts its reply from then on.
func (a *account) call(tx *store.Tx, spec *core.Spec, args []string) (reply resp.Reply, exceeded budget.Exceeded) {
	const touchBytes = 128 // what an entry keeps of each write until it ends, with its keyspace event
	if a.cost == nil {
		reply = spec.Run(tx, args)
		tx.Done()
		return reply, budget.None
	}
	working, touched := a.cost.Account.Working, len(tx.Touched())
	a.cost.Account.SetCounting(true)
	exceeded = budget.Catch(func() {
		reply = spec.Run(tx, args)
		tx.Done()
	})
	a.cost.Account.SetCounting(false)
	a.cost.Account.Working = working
	a.cost.Account.Effects += touchBytes * (len(tx.Touched()) - touched)
	if exceeded == budget.Memory && spec.Flags&core.Write == 0 { // the script may catch it and read less
		return errs.OverBudget, budget.None
	}
	return reply, exceeded
}

// close returns the Account to the request, and returns the steps of the commands of a script that is kept.
func (a *account) close(kept bool) (steps int) {
	if a.cost == nil {
		return 0
	}
	used := a.cost.Account
	a.cost.Account, a.cost.Direct, a.cost.ReplyCopies = a.request.Account, a.request.Direct, a.request.ReplyCopies
	if !kept {
		return 0
	}
	a.cost.Account.Stored, a.cost.Account.Effects = used.Stored, used.Effects
	a.cost.Account.Refunds.Resume(used.Refunds)
	a.cost.Account.Open(budget.Limits{Steps: a.request.Account.Limits().Steps, Bytes: a.limits.Bytes})
	return used.Steps
}
