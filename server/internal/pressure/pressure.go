// Package pressure provides backpressure across nodes: it tells sessions which groups must not
// grow, because one of their hosts is short of memory, disk space or coordination reserve.
//
// With placement, a write can fill nodes other than the one that admits it, and disks differ
// in any cluster. So a node that is short reports the groups that it hosts (package peerstatus).
// Sessions refuse growing writes to those. Other writes carry a core.Shortage into the log,
// where a new lock can be told from a renewal. Committed entries always apply.
package pressure

import (
	"iter"
	"slices"

	"coordd/commands/core"
	"coordd/frontend/evict"
	"coordd/raftfsm"
	"coordd/server/internal/peerstatus"
	"coordd/server/internal/shards"
)

// Raft is the part of shards.Raft that a Monitor uses.
type Raft interface {
	Placed() bool
	Hosted() iter.Seq[shards.Replica]
	Replica(group int) (shards.Replica, bool)
	Disk() raftfsm.DiskStatus
}

// Monitor combines the state of this node with the reports of the others.
type Monitor struct {
	Raft    Raft
	Evictor *evict.Evictor
	Peers   func() []peerstatus.Pressure
}

// Own returns this node's report.
func (m *Monitor) Own() (r peerstatus.Pressure) {
	if r.Shortage = m.ownShortage(); r.Shortage != 0 {
		r.Short = m.hosted()
	}
	if m.Raft.Placed() {
		if r.Lagging = m.Evictor.Lagging(); m.Full() {
			r.Full = m.hosted()
		}
	}
	return r
}

func (m *Monitor) hosted() (groups shards.Set) {
	for r := range m.Raft.Hosted() {
		groups.Add(r.ID)
	}
	return groups
}

func (m *Monitor) hosts(group int) bool {
	_, hosted := m.Raft.Replica(group)
	return hosted
}

func (m *Monitor) ownShortage() (s core.Shortage) {
	disk := m.Raft.Disk()
	if disk.Low {
		s |= core.DiskLow
	}
	if disk.Critical {
		s |= core.DiskCritical
	}
	if m.Evictor.ReserveFull() {
		s |= core.ReserveFull
	}
	if m.Evictor.HeadroomFull() {
		s |= core.HeadroomFull
	}
	return s
}

// Shortage returns what the hosts of a data group lack. shards.Registry stands for all groups.
func (m *Monitor) Shortage(group int) core.Shortage {
	all, s := group < shards.First, m.ownShortage()
	if s != 0 && !all && !m.hosts(group) {
		s = 0
	}
	for _, r := range m.Peers() {
		if all || r.Short.Has(group) {
			s |= r.Shortage
		}
	}
	return s
}

// Full reports whether this node refuses growing writes with OOM.
func (m *Monitor) Full() bool {
	if m.Evictor.Enabled() {
		return m.Evictor.Full()
	}
	return m.Evictor.DataFull()
}

// GroupFull reports whether any host of a group is Full.
func (m *Monitor) GroupFull(group int) bool {
	full := func(r peerstatus.Pressure) bool { return r.Full.Has(group) }
	return slices.ContainsFunc(m.Peers(), full) || m.Full() && m.hosts(group)
}

// RefusesGrowth reports whether any host of a group is short of memory or disk space for more data.
func (m *Monitor) RefusesGrowth(group int) bool {
	return m.GroupFull(group) || m.Shortage(group)&core.DiskLow != 0
}

// PeerLagging reports whether writers outpace eviction on another node.
func (m *Monitor) PeerLagging() bool {
	return slices.ContainsFunc(m.Peers(), func(r peerstatus.Pressure) bool { return r.Lagging })
}

// Overfills reports whether a move between two groups would add data to a peer that is out of
// memory or disk space.
func (m *Monitor) Overfills(from, to int) bool {
	for _, r := range m.Peers() {
		if r.Shortage&core.DiskLow != 0 {
			r.Full |= r.Short
		}
		if r.Full.Has(to) && !r.Full.Has(from) {
			return true
		}
	}
	return false
}
