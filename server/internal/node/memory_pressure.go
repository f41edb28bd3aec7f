package node

import (
	"context"
	"encoding/json"
	"sync"
	"sync/atomic"
	"time"

	"coordd/ring"
)

// With placement, a write can fill nodes other than the one that admits it. So a node that
// is short of memory keeps telling the others which groups it hosts.
const (
	pressureCheck  = 20 * time.Millisecond
	pressureRepeat = 250 * time.Millisecond
	pressureExpiry = 3 * time.Second
)

// pressure is one node's report. The zero value means that all is well.
type pressure struct {
	Full    uint64 // a bit for each group, by index, that must not grow
	Lagging bool   // writers outpace eviction
}

// peerPressure combines the other nodes' reports.
type peerPressure struct {
	full    atomic.Uint64
	lagging atomic.Bool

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
	for id, r := range p.reports {
		if time.Since(r.received) > pressureExpiry {
			delete(p.reports, id)
		} else {
			all = pressure{all.Full | r.Full, all.Lagging || r.Lagging}
		}
	}
	p.full.Store(all.Full)
	p.lagging.Store(all.Lagging)
}

// fullWithout reports whether a full node hosts one group but not another, both by index.
func (p *peerPressure) fullWithout(hosted, other int) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range p.reports {
		if r.Full>>hosted&1 != 0 && r.Full>>other&1 == 0 {
			return true
		}
	}
	return false
}

func (n *Node) ownPressure() pressure {
	p := pressure{Lagging: n.evictor.Lagging()}
	if n.memoryFull() {
		for r := range n.hosted() {
			p.Full |= 1 << (r.ID - 1)
		}
	}
	return p
}

// sharePressure reports to the other nodes from the first placement until ctx ends.
func (n *Node) sharePressure(ctx context.Context) {
	for m := n.shards.Map(); !n.shards.Placed(); m = n.shards.Map() {
		select {
		case <-ctx.Done():
			return
		case <-m.Replaced:
		}
	}
	var sent pressure
	var sentAt time.Time
	every(ctx, pressureCheck, func() {
		n.pressure.combine()
		own := n.ownPressure()
		if own == sent && (own == pressure{} || time.Since(sentAt) < pressureRepeat) {
			return
		}
		sent, sentAt = own, time.Now()
		body, _ := json.Marshal(own) // numbers always encode
		ctx, cancel := context.WithTimeout(ctx, pressureRepeat)
		defer cancel()
		n.raft.QueryPeers(ctx, pressureQuery, body, func(id string) bool { return n.raft.Silent(id) > ring.DownAfter })
	})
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
