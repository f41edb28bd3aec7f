package main

import "coordd/server/internal/node"

// machines takes the whole machine from a node, since nothing else in release 0.6.0 can build it.
type machines struct {
	nodes map[int]*node.Node // by the number of groups
}

func newMachines() *machines { return &machines{map[int]*node.Node{}} }

func (m *machines) newReplica(group, groups int) *replica {
	if m.nodes[groups] == nil {
		n, err := node.NewForReplay()
		check(err)
		m.nodes[groups] = n
	}
	s, engine := m.nodes[groups].EngineForReplay(group+1, groups)
	return &replica{table: m.nodes[groups].TableForReplay(), store: s, engine: engine}
}

func (*machines) missed() string { return "" }
