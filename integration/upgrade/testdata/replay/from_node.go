package main

import "coordd/server/internal/node"

// In release 0.6.0 only a node can build the whole machine. It serves one number of groups.
var nodes = map[int]*node.Node{}

func newReplica(group, groups int) *replica {
	if nodes[groups] == nil {
		n, err := node.NewForReplay()
		check(err)
		nodes[groups] = n
		countCalls(n.TableForReplay())
	}
	s, engine := nodes[groups].EngineForReplay(group+1, groups)
	return &replica{table: nodes[groups].TableForReplay(), store: s, engine: engine}
}
