// Package machine builds the state machine that every Raft group runs: the whole command table, the stores
// and the engines with their hooks. A node, the offline tools and the tests all get it from [New], so they
// apply a log alike.
//
// The replicated half of each feature is under commands/state, and package logcmd lists the log commands.
// Nothing that this package imports may read a clock or a random source (TestForbiddenInApply).
package machine

import (
	"maps"
	"slices"

	"coordd/commands"
	"coordd/commands/core"
	"coordd/commands/script"
	"coordd/commands/state/acl"
	"coordd/commands/state/block"
	"coordd/commands/state/changes"
	"coordd/commands/state/crossgroup"
	"coordd/commands/state/decided"
	"coordd/commands/state/evict"
	"coordd/commands/state/lease"
	"coordd/commands/state/move"
	"coordd/commands/state/pubsub"
	"coordd/commands/state/queries"
	"coordd/ring"
	"coordd/store"
)

// Config is what a node adds to the machine. None of it changes a reply or the state.
type Config struct {
	// Commands has the handlers of the commands that run on a client's node. Rows that the machine has
	// itself are left out, since the constructors of some features return both halves.
	Commands []core.Group
	// Scripts has the observers of scripts. Its Table, Owner and Groups are ignored.
	Scripts script.Config
	// ViewEffects, if set, receives the ACL denials of scripts that run outside the log.
	ViewEffects commands.Outlet
}

// Machine is the state machine of one cluster.
type Machine struct {
	table   *commands.Table
	waiters *block.Handlers
	initial func() ring.Ring
}

// New builds the machine of a cluster. initial returns the slots of its groups at bootstrap. It is not called
// before NewStore, since a node learns them only when it opens its logs.
func New(initial func() ring.Ring, cfg Config) *Machine {
	m := &Machine{initial: initial}
	m.waiters = block.New(m.Table)
	m.table = commands.NewTable(withLocalCommands(m.replicatedCommands(cfg), cfg.Commands)...)
	return m
}

// Standalone is New without a node, for a cluster that was bootstrapped with a number of groups.
func Standalone(groups int) *Machine {
	initial := ring.New(groups)
	return New(func() ring.Ring { return initial }, Config{})
}

// replicatedCommands returns all that runs in apply or in a view. The order is that of the groups' hooks, and
// so must never change: when slots move, watches precede the changes to their keys, and leases their waiters.
func (m *Machine) replicatedCommands(cfg Config) []core.Group {
	return slices.Concat(commands.DataGroups(), []core.Group{
		changes.Commands(),
		lease.Commands(lease.Config{Table: m.Table, FailWaiters: m.waiters.Fail}),
		pubsub.Commands(pubsub.IsServerChannel),
		m.waiters.Commands(),
		acl.Commands(m.Table, cfg.ViewEffects),
		decided.Commands(),
		move.Commands(m.Table),
		crossgroup.Commands(m.Table),
		evict.Commands(m.Table, script.Source),
		queries.Commands(),
	}, m.scriptCommands(cfg.Scripts))
}

func (m *Machine) scriptCommands(cfg script.Config) []core.Group {
	cfg.Table = m.Table
	cfg.Owner = func(slot uint16) int { return m.initial().Owner(slot) - 1 }
	cfg.Groups = func() int { return m.initial().Groups() }
	groups, err := script.Groups(cfg)
	if err != nil {
		panic(err) // it needs only the fields above
	}
	return groups
}

// Table returns the command table.
func (m *Machine) Table() *commands.Table { return m.table }

// NewStore returns the empty store of a data group, which is indexed from 0.
func (m *Machine) NewStore(group int) *store.Store {
	s := store.New(ring.SlotOf)
	s.SetGroup(group, m.initial().SlotsOf(group+1))
	return s
}

// NewEngine returns the engine of a store. It keeps the commands that it applies, so they must not change afterwards.
func (m *Machine) NewEngine(s *store.Store) *commands.Engine {
	e := commands.NewEngine(m.table, s)
	e.KeepCommands()
	e.Wake(m.waiters.Wake)
	return e
}

// EffectDecoders returns the decoders of all effects that travel to nodes without a replica, by name.
func EffectDecoders() map[string]func([]byte) (any, error) {
	all := map[string]func([]byte) (any, error){}
	for _, feature := range []map[string]func([]byte) (any, error){
		changes.EffectDecoders(), lease.EffectDecoders(), script.EffectDecoders(), pubsub.EffectDecoders(),
		crossgroup.EffectDecoders(), acl.EffectDecoders(), block.EffectDecoders(),
	} {
		maps.Copy(all, feature)
	}
	return all
}
