// Package pressure provides backpressure across nodes: it tells sessions which groups must not
// grow, because one of their hosts is short of memory, disk space or coordination reserve.
//
// With placement, a write can fill nodes other than the one that admits it, and disks differ
// in any cluster. So a node that is short keeps telling the others which groups it hosts.
// Sessions refuse growing writes to those. Other writes carry a commands.Shortage into the log,
// where a new lock can be told from a renewal. Committed entries always apply.
package pressure

import (
	"context"
	"encoding/json"
	"iter"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/evict"
	"coordd/internal/wait"
	"coordd/raftfsm"
	"coordd/server/internal/shards"
)

// Query is the peer query that carries a node's report.
const Query = "memory-pressure"

const (
	placedCheck    = 20 * time.Millisecond
	unplacedCheck  = 100 * time.Millisecond
	repeatInterval = 250 * time.Millisecond
	reportExpiry   = 3 * time.Second
)

// Raft is the part of shards.Raft that a Monitor uses.
type Raft interface {
	Placed() bool
	Hosted() iter.Seq[shards.Replica]
	Replica(group int) (shards.Replica, bool)
	Disk() raftfsm.DiskStatus
	IsDown(node string) bool
	Query(ctx context.Context, timeout time.Duration, name string, request []byte, skip func(string) bool) []raftfsm.QueryResult
}

// Monitor combines the state of this node with the reports of the others.
type Monitor struct {
	Raft     Raft
	Evictor  *evict.Evictor
	HeapFull func() bool

	full    atomic.Uint64            // the union of the peers' Full
	lagging atomic.Bool              // of any peer
	short   atomic.Pointer[[]report] // the peers' reports that have a Shortage

	mu      sync.Mutex          // guards reports
	reports map[string]received // by node ID
}

// report is the body of Query. The zero value means that all is well.
type report struct {
	Full    commands.GroupSet // the groups that must not grow
	Lagging bool              // writers outpace eviction

	Shortage commands.Shortage `json:",omitempty"`
	Short    commands.GroupSet `json:",omitempty"` // the groups that Shortage applies to
}

type received struct {
	report
	at time.Time
}

// Serve answers Query.
func (m *Monitor) Serve(from string, body []byte) ([]byte, error) {
	r := received{at: time.Now()}
	if err := json.Unmarshal(body, &r.report); err != nil {
		return nil, err
	}
	m.mu.Lock()
	if m.reports == nil {
		m.reports = map[string]received{}
	}
	m.reports[from] = r
	m.mu.Unlock()
	m.combine()
	return nil, nil
}

func (m *Monitor) combine() {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.DeleteFunc(m.reports, func(_ string, r received) bool { return time.Since(r.at) > reportExpiry })
	var all report
	var short []report
	for _, r := range m.reports {
		if all.Full, all.Lagging = all.Full|r.Full, all.Lagging || r.Lagging; r.Shortage != 0 {
			short = append(short, r.report)
		}
	}
	m.short.Store(&short)
	m.full.Store(uint64(all.Full))
	m.lagging.Store(all.Lagging)
}

// Run reports to the other nodes until ctx ends.
func (m *Monitor) Run(ctx context.Context) {
	var sent received
	for pause := placedCheck; wait.Sleep(ctx, pause); {
		if pause = unplacedCheck; m.Raft.Placed() {
			pause = placedCheck
		}
		m.combine()
		if own := m.own(); own != sent.report || own != (report{}) && time.Since(sent.at) >= repeatInterval {
			sent = received{own, time.Now()}
			body, _ := json.Marshal(own) // numbers always encode
			m.Raft.Query(ctx, repeatInterval, Query, body, m.Raft.IsDown)
		}
	}
}

func (m *Monitor) own() (r report) {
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

func (m *Monitor) hosted() (groups commands.GroupSet) {
	for r := range m.Raft.Hosted() {
		groups |= 1 << shards.Index(r.ID)
	}
	return groups
}

func (m *Monitor) hosts(group int) bool {
	_, hosted := m.Raft.Replica(group)
	return hosted
}

func (m *Monitor) ownShortage() (s commands.Shortage) {
	disk := m.Raft.Disk()
	if disk.Low {
		s |= commands.DiskLow
	}
	if disk.Critical {
		s |= commands.DiskCritical
	}
	if m.Evictor.ReserveFull() {
		s |= commands.ReserveFull
	}
	return s
}

// Shortage returns what the hosts of a data group lack. shards.Registry stands for all groups.
func (m *Monitor) Shortage(group int) commands.Shortage {
	all, s := group < shards.First, m.ownShortage()
	if s != 0 && !all && !m.hosts(group) {
		s = 0
	}
	if reports := m.short.Load(); reports != nil {
		for _, r := range *reports {
			if all || r.Short.Has(shards.Index(group)) {
				s |= r.Shortage
			}
		}
	}
	return s
}

// Full reports whether this node refuses growing writes with OOM.
func (m *Monitor) Full() bool {
	if m.Evictor.Enabled() {
		return m.Evictor.Full()
	}
	return m.HeapFull()
}

// GroupFull reports whether any host of a group is Full.
func (m *Monitor) GroupFull(group int) bool {
	return commands.GroupSet(m.full.Load()).Has(shards.Index(group)) || m.Full() && m.hosts(group)
}

// PeerLagging reports whether writers outpace eviction on another node.
func (m *Monitor) PeerLagging() bool { return m.lagging.Load() }

// Overfills reports whether a move between two groups would add data to a peer that is out of
// memory or disk space.
func (m *Monitor) Overfills(from, to int) bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.reports {
		if r.Shortage&commands.DiskLow != 0 {
			r.Full |= r.Short
		}
		if r.Full.Has(shards.Index(to)) && !r.Full.Has(shards.Index(from)) {
			return true
		}
	}
	return false
}
