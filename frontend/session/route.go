package session

import (
	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/trait"
	"coordd/frontend/session/internal/routing"
)

const crossSlot = routing.CrossSlot

// route decides by the router's layout where an op runs. It reports false if its keys must be in one
// group and are not.
func (x *executor) route(o *op) bool {
	r, has := x.router, o.extra()
	group, one := routing.NoGroup, false
	switch {
	case has.acknowledges:
		o.route, o.groups = scattered, 0
		return true
	case o.spec.Is(trait.ChangeFeed):
		o.route, o.groups = scattered, r.Active
		if hasKeys(o.spec, o.args) {
			o.groups = x.declaredGroups(o)
		}
		return true
	case isRefusal(o.call.spec):
		group, one = r.Owner(o.once.Slot), true
	case has.spans:
	case o.tx != nil && o.once != nil: // one without keys runs in the group of its session
		group, one = o.tx.Group(r, r.Owner(o.once.Slot))
	case o.tx != nil:
		group, one = o.tx.Group(r, routing.NoGroup)
	case o.once != nil:
		group, one = o.once.groupOf(r.Layout, o.spec, o.args)
	case !r.Sole && needsOneMoment(o.spec) && x.mayCross() && !x.readsCopies(o.spec):
	case x.fanout.Covers(o.spec), o.spec.Is(trait.ReadsSubscribers) && x.client.Scope() != nil:
		o.route, o.groups = scattered, 0
		return true
	default:
		group, one = r.GroupOf(o.spec, o.args)
	}
	switch {
	case one:
		o.route, o.groups = inGroup, 1<<group
	case o.once == nil && x.splitsByKey(o.spec):
		o.route, o.groups = scattered, 0
	case x.mayCrossWith(o):
		o.route, o.groups = acrossGroups, x.declaredGroups(o)
	default:
		return false
	}
	if o.tx != nil && o.tx.Mixed() { // its subscriptions depend on the group
		x.encode(o)
	}
	return true
}

// needsOneMoment reports whether a command on the whole keyspace is atomic even outside a transaction. SCAN and
// DBSIZE are not, since Redis promises little more of them.
func needsOneMoment(spec *core.Spec) bool {
	return commands.ReplacesKeyspace(spec) || spec.Is(trait.ListsKeys) && !spec.Is(trait.Scan) && spec.Flags&core.AggSum == 0
}

// splitsByKey reports whether each group runs a command on its own keys, without atomicity.
func (x *executor) splitsByKey(spec *core.Spec) bool {
	return spec.Is(trait.PerChannel) || spec.Flags&core.MultiShard != 0 && (!x.mayCross() || x.readsCopies(spec))
}

// acceptsCopies reports whether the client prefers an old answer to none for a command.
func (x *executor) acceptsCopies(spec *core.Spec) bool {
	stale := x.state.ReadOnly || x.node.StaleReads
	return stale && spec.Flags&core.Read != 0 && spec.Flags&(core.MultiShard|core.AllShards) != 0
}

// readsCopies reports whether such a command gets each group's local copy, because it cannot be atomic without leaders.
func (x *executor) readsCopies(spec *core.Spec) bool {
	return x.acceptsCopies(spec) && x.backend.copies.needed(x.allLed())
}

// allLed reports whether every group with slots has a leader.
func (x *executor) allLed() bool { return x.router.WithLeader(x.router.Active) == x.router.Active }

// declaredGroups returns the groups of the keys that a command or transaction names, or else any group.
func (x *executor) declaredGroups(o *op) (groups core.GroupSet) {
	o.any(func(spec *core.Spec, args []string) bool {
		for i := range spec.Keys.In(args) {
			groups |= 1 << x.router.GroupOfKey(args[i])
		}
		return false
	})
	switch {
	case groups != 0:
		return groups
	case needsOneMoment(o.spec): // it needs every group, so there is no point in waiting for an available one
		return 1 << routing.Lowest(x.router.Active)
	}
	return 1 << x.router.Available(x.router.Active)
}

// encode makes the call of an op.
func (x *executor) encode(o *op) {
	if o.tx == nil { // a read that is wrapped is slow, so it never goes through the log with a write
		o.call = newCall(x.wrap(o, o.spec, o.args, o.spec.Flags&core.Read != 0))
		return
	}
	o.args = x.encodeTransaction(o)
	o.call = newCall(o.spec, o.args)
}

// mayCross reports whether the connection's commands may be atomic over several groups. A client that sees
// Redis Cluster gets its CROSSSLOT instead.
func (x *executor) mayCross() bool { return !x.isStrict() }

func (x *executor) mayCrossWith(o *op) bool { return x.mayCross() && !o.any(iterates) }

func iterates(spec *core.Spec, _ []string) bool { return routing.VisitsGroups(spec) }

// keepsOrder reports whether the connection's commands on different groups take effect in their order.
func (x *executor) keepsOrder() bool { return x.node.Transactions.PipelineOrder() && x.mayCross() }

// sharing returns which ops of different groups the connection may run together.
func (x *executor) sharing() opKinds {
	switch {
	case x.state.Told(): // pushes follow single commands
		return 0
	case x.state.NoTouch || x.node.Memory.Shortage(routing.NoGroup) != 0: // copies do not carry these
		return allKinds &^ scriptOps
	}
	return allKinds
}

// isStrict reports whether the client sees Redis Cluster.
func (c *connection) isStrict() bool { return c.redirects() || c.client.Scope() != nil }
