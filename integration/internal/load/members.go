package load

import (
	"sync"
	"time"
)

// Members tracks which members of a cluster are under a fault, and marks them on a Board. While
// some group may lack a quorum, every node counts as hurt. It is safe for concurrent use.
type Members struct {
	board *Board

	mu       sync.Mutex // guards all below
	hurt     []int      // faults by node
	member   []bool     // by node: it counts toward a majority
	replicas int
	lost     bool
	since    time.Time // from when some member has always been hurt; zero if none is
}

// NewMembers returns the tracker for a cluster whose members are the first count nodes of b.
func NewMembers(b *Board, count int) *Members {
	m := &Members{board: b, hurt: make([]int, len(b.nodes)), member: make([]bool, len(b.nodes))}
	for i := range count {
		m.member[i] = true
	}
	return m
}

// Hurt must be called before a fault is injected, and recovered once when the node serves again.
// A node that is down has no process that answers.
func (m *Members) Hurt(node int, down bool) (recovered func()) {
	m.board.Begin(node, down)
	m.change(func() { m.hurt[node]++ })
	return func() {
		m.change(func() { m.hurt[node]-- })
		m.board.End(node, down)
	}
}

// SetMember changes whether a node counts toward a majority.
func (m *Members) SetMember(node int, member bool) { m.change(func() { m.member[node] = member }) }

// SetReplicas says that any n members may be the voters of a group. With 0, all of them are.
func (m *Members) SetReplicas(n int) { m.change(func() { m.replicas = n }) }

// Count returns the number of members.
func (m *Members) Count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	members, _ := m.count()
	return members
}

// IsHurt reports whether a node is under a fault of its own.
func (m *Members) IsHurt(node int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.hurt[node] > 0
}

// QuorumLost reports whether some group may lack a quorum.
func (m *Members) QuorumLost() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.lost
}

// LastHealthy returns the last time at which no member was hurt.
func (m *Members) LastHealthy() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.since.IsZero() {
		return time.Now()
	}
	return m.since
}

func (m *Members) count() (members, hurt int) {
	for i, is := range m.member {
		if is {
			members, hurt = members+1, hurt+min(m.hurt[i], 1)
		}
	}
	return members, hurt
}

func (m *Members) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	members, hurt := m.count()
	switch {
	case hurt == 0:
		m.since = time.Time{}
	case m.since.IsZero():
		m.since = time.Now()
	}
	lost := 2*hurt >= members || m.replicas > 0 && 2*hurt >= m.replicas
	if lost == m.lost {
		return
	}
	m.lost = lost
	for i := range m.hurt {
		if lost {
			m.board.Begin(i, false)
		} else {
			m.board.End(i, false)
		}
	}
}
