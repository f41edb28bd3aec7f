package node

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/internal/wait"
	"coordd/ring"
)

// With placement, a write can fill nodes other than the one that admits it. So a node that
// is short of memory keeps telling the others which groups it hosts. Disks differ
// between nodes in any cluster, so a node that is short of disk space always does.
const (
	pressureCheck  = 20 * time.Millisecond
	unplacedCheck  = 100 * time.Millisecond
	pressureRepeat = 250 * time.Millisecond
	pressureExpiry = 3 * time.Second
)

// pressure is one node's report. The zero value means that all is well.
type pressure struct {
	Full    uint64 // a bit for each group, by index, that must not grow
	Lagging bool   // writers outpace eviction

	Shortage commands.Shortage `json:",omitempty"`
	Short    uint64            `json:",omitempty"` // a bit for each group that Shortage applies to
}

// peerPressure combines the other nodes' reports.
type peerPressure struct {
	full    atomic.Uint64
	lagging atomic.Bool
	short   atomic.Pointer[[]pressure] // the reports that have a Shortage

	mu      sync.Mutex                // guards reports
	reports map[string]pressureReport // by node ID
}

type pressureReport struct {
	pressure
	received time.Time
}

func (p *peerPressure) serve(from string, body []byte) ([]byte, error) {
	report := pressureReport{received: time.Now()}
	if err := json.Unmarshal(body, &report.pressure); err != nil {
		return nil, err
	}
	p.mu.Lock()
	if p.reports == nil {
		p.reports = map[string]pressureReport{}
	}
	p.reports[from] = report
	p.mu.Unlock()
	p.combine()
	return nil, nil
}

func (p *peerPressure) combine() {
	p.mu.Lock()
	defer p.mu.Unlock()
	var all pressure
	var short []pressure
	for id, r := range p.reports {
		if time.Since(r.received) > pressureExpiry {
			delete(p.reports, id)
			continue
		}
		all = pressure{Full: all.Full | r.Full, Lagging: all.Lagging || r.Lagging}
		if r.Shortage != 0 {
			short = append(short, r.pressure)
		}
	}
	p.short.Store(&short)
	p.full.Store(all.Full)
	p.lagging.Store(all.Lagging)
}

// shortage combines the reports for a group by index, or for all groups if that is negative.
func (p *peerPressure) shortage(index int) (all commands.Shortage) {
	if reports := p.short.Load(); reports != nil {
		for _, r := range *reports {
			if index < 0 || r.Short>>index&1 != 0 {
				all |= r.Shortage
			}
		}
	}
	return all
}

// fullWithout reports whether a full node hosts one group but not another, both by index.
func (p *peerPressure) fullWithout(hosted, other int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.reports {
		full := r.Full
		if r.Shortage&commands.DiskLow != 0 {
			full |= r.Short
		}
		if full>>hosted&1 != 0 && full>>other&1 == 0 {
			return true
		}
	}
	return false
}

func (n *Node) ownPressure() (p pressure) {
	hosted := func() (groups uint64) {
		for r := range n.hosted() {
			groups |= 1 << (r.ID - 1)
		}
		return groups
	}
	if p.Shortage = n.ownShortage(); p.Shortage != 0 {
		p.Short = hosted()
	}
	if n.shards.Placed() {
		if p.Lagging = n.evictor.Lagging(); n.memoryFull() {
			p.Full = hosted()
		}
	}
	return p
}

func (n *Node) ownShortage() (s commands.Shortage) {
	disk := n.raft.Disk()
	if disk.Low {
		s |= commands.DiskLow
	}
	if disk.Critical {
		s |= commands.DiskCritical
	}
	if n.evictor.ReserveFull() {
		s |= commands.ReserveFull
	}
	return s
}

// shortage implements session.Config.Shortage.
func (n *Node) shortage(index int) commands.Shortage {
	own := n.ownShortage()
	if own != 0 && index >= 0 {
		if _, hosted := n.replica(index + 1); !hosted {
			own = 0
		}
	}
	return own | n.pressure.shortage(index)
}

// sharePressure reports to the other nodes until ctx ends.
func (n *Node) sharePressure(ctx context.Context) {
	var sent pressure
	var sentAt time.Time
	for pause := pressureCheck; wait.Sleep(ctx, pause); {
		if pause = unplacedCheck; n.shards.Placed() {
			pause = pressureCheck
		}
		n.pressure.combine()
		own := n.ownPressure()
		if own == sent && (own == pressure{} || time.Since(sentAt) < pressureRepeat) {
			continue
		}
		sent, sentAt = own, time.Now()
		body, _ := json.Marshal(own) // numbers always encode
		ctx, cancel := context.WithTimeout(ctx, pressureRepeat)
		n.raft.QueryPeers(ctx, pressureQuery, body, func(id string) bool { return n.raft.Silent(id) > ring.DownAfter })
		cancel()
	}
}

// groupFull reports whether a node that hosts the group with an index is out of memory.
func (n *Node) groupFull(index int) bool {
	if n.pressure.full.Load()>>index&1 != 0 {
		return true
	}
	if !n.memoryFull() {
		return false
	}
	_, hosted := n.replica(index + 1)
	return hosted
}
