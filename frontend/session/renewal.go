package session

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
)

// renewalKind says whether a command keeps a lock or lease alive.
type renewalKind uint8

const (
	noRenewal renewalKind = iota
	onlyRenews
	renewsOrAcquires    // LOCK, also under a lease
	renewingTransaction // a short one that has a renewal, and only fast commands
)

// maxRenewalQueue is the number of bits in result.renewed.
const maxRenewalQueue = 32

func renewalOf(table *commands.Table, spec *core.Spec, args []string) renewalKind {
	switch {
	case isLock(spec):
		return renewsOrAcquires
	case spec.Is(trait.Renews):
		return onlyRenews
	case spec.Is(trait.LeaseDo) && len(args) > 3 && isLock(table.Lookup(args[3])):
		return renewsOrAcquires
	}
	return noRenewal
}

// isLock takes nil for an unknown command.
func isLock(spec *core.Spec) bool {
	return spec != nil && spec.Is(trait.Renews) && spec.Is(trait.Acquires)
}

// renewalOfTransaction is renewalOf for the op of EXEC.
func renewalOfTransaction(table *commands.Table, o *op) renewalKind {
	renews := func(spec *core.Spec, args []string) bool { return renewalOf(table, spec, args) != noRenewal }
	isSlow := func(spec *core.Spec, args []string) bool {
		return !renews(spec, args) && (spec.Data == nil || commands.ClassOf(spec) == core.SlowBatch)
	}
	if len(o.tx.Queue) <= maxRenewalQueue && o.any(renews) && !o.any(isSlow) {
		return renewingTransaction
	}
	return noRenewal
}

// renews reports whether the op is a renewal that runs in one group.
func (o *op) renews() bool { return o.renewal != noRenewal && o.route == inGroup }

// class says how apply schedules the op. A renewing transaction does not take turns with slow commands,
// but keeps its place among other writes.
func (o *op) class() core.BatchClass {
	switch {
	case !o.renews():
		return commands.ClassOf(o.spec)
	case o.renewal == renewingTransaction:
		return core.FastBatch
	}
	return core.RenewalBatch
}
