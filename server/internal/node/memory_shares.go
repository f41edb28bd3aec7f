package node

import (
	"sync/atomic"

	"coordd/server/internal/memory"
)

// memoryShares limits and measures what a node keeps besides its data.
type memoryShares struct {
	n           *Node
	scriptCache atomic.Int64 // bytes
}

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

// changeHistory returns the heap that the history of CHANGES takes. Where the heap decides about OOM, that
// must not be too low: the history is measured only at intervals, and a snapshot keeps an older one.
func (m *memoryShares) changeHistory() int64 {
	measured := m.n.evictor.ChangeHistory()
	if measured == 0 || m.n.evictor.Enabled() {
		return measured
	}
	s := m.sizing()
	return 2 * max(measured, min(s.ChangeHistory(), m.n.live.Int("changes-max-bytes"))*int64(s.Replicas))
}

// overhead estimates the heap that has limits of its own, and so does not count against maxmemory.
func (m *memoryShares) overhead() uint64 {
	if !m.n.wired.Load() {
		return 0
	}
	connections := memory.ConnectionHeap(int(m.n.wire.Stats().Connections), m.n.blocker.Blocked())
	histories := m.changeHistory() + m.n.raft.HistoryBytes()
	caches := m.scriptCache.Load() + int64(m.n.tracker.Bytes())
	return uint64(connections + histories + caches)
}

func (m *memoryShares) hasFrozenViews() bool {
	for r := range m.n.raft.Hosted() {
		if r.Engine.HasFrozenViews() {
			return true
		}
	}
	return false
}
