package main

import (
	"coordd/commands"
	"coordd/ring"
	"coordd/store"
)

// machines has the data commands alone. This file compiles against every release.
type machines struct{ table *commands.Table }

func newMachines() *machines { return &machines{commands.NewTable(commands.DataGroups()...)} }

func (m *machines) newReplica(_, _ int) *replica {
	s := store.New(ring.SlotOf)
	return &replica{table: m.table, store: s, engine: commands.NewEngine(m.table, s)}
}

func (*machines) missed() string { return "" }

func describeEffect(effect any) any { return effect }

func runStep([]*replica, []string) bool { return false }
