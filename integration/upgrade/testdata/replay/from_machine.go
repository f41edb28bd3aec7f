package main

import "coordd/commands/machine"

// machines uses the constructor of the whole machine.
type machines struct {
	byGroups map[int]*machine.Machine
	coverage
}

func newMachines() *machines { return &machines{map[int]*machine.Machine{}, coverage{}} }

func (ms *machines) newReplica(group, groups int) *replica {
	m := ms.byGroups[groups]
	if m == nil {
		m = machine.Standalone(groups)
		ms.byGroups[groups] = m
		ms.watch(m.Table())
	}
	s := m.NewStore(group)
	return &replica{table: m.Table(), store: s, engine: m.NewEngine(s)}
}
