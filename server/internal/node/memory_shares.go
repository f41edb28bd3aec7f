package node

import "coordd/server/internal/memory"

// memoryShares limits what a node keeps besides its data.
type memoryShares struct{ n *Node }

func (m *memoryShares) sizing() memory.Sizing {
	s := memory.Sizing{MaxMemory: m.n.live.Int("maxmemory"), Container: memory.ContainerLimit(), Data: m.n.evictor.LastUsed()}
	for range m.n.raft.Hosted() {
		s.Replicas++
	}
	return s
}

// limitCaches applies the shares that need no log entry.
func (m *memoryShares) limitCaches() {
	s := m.sizing()
	m.n.raft.LimitHistory(s.MessageHistory())
	for r := range m.n.raft.Hosted() {
		r.Raft.LimitLogCache(s.RecentEntries())
		r.Engine.LimitUndoLog(s.RecentEntries())
	}
	s.Replicas = m.n.raft.Map().Groups // each has a queue, hosted or not
	m.n.hub.LimitQueues(s.MessageQueue())
}
