package node

import (
	"os"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"coordd/commands"
	"coordd/commands/admin"
)

// sampleInterval is how often INFO's rates and memory peak are sampled.
const sampleInterval = 500 * time.Millisecond

// infoState backs INFO and the health report.
type infoState struct {
	started        atomic.Bool // peers' queries may use the whole node
	sample         func(counters admin.Node)
	expiredMembers atomic.Uint64
}

// startReporting runs before the first client is served. It replaces the values in
// CONFIG GET that the cluster or the kernel decides.
func (n *Node) startReporting() {
	n.live.Reflect("groups", strconv.Itoa(n.groups))
	if limit, err := os.ReadFile("/proc/sys/net/core/somaxconn"); err == nil { // Go listens with the maximum
		n.live.Reflect("tcp-backlog", strings.TrimSpace(string(limit)))
	}
	n.info.started.Store(true)
	n.tasks.Go(func() { every(n.running, sampleInterval, n.sampleInfo) })
}

func (n *Node) sampleInfo() {
	counters := n.countersSinceReset()
	counters.Started = n.started
	n.info.sample(counters)
}

// totalTTL implements admin.Config.TotalTTL.
func (n *Node) totalTTL(db int, groups commands.GroupSet) (total float64) {
	for group, e := range n.engines[1:] {
		if groups.Has(group) {
			total += e.TotalTTL(db, n.raft.Group(uint32(group+1)).Now())
		}
	}
	return total
}

// nodeOffset is the replication offset of any node, as far as this one knows.
func (n *Node) nodeOffset(id string) uint64 {
	g := n.raft.Group(firstGroup)
	if leader, _ := g.Leader(); id == leader { // it has all that this node has applied
		return max(g.KnownIndex(id), g.KnownIndex(n.raft.ID()))
	}
	return g.KnownIndex(id)
}
