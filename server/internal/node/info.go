package node

import (
	"os"
	"strings"
	"sync/atomic"
	"time"

	"coordd/commands/admin"
)

// sampleInterval is how often INFO's rates and memory peak are sampled.
const sampleInterval = 500 * time.Millisecond

// infoState backs INFO and the health report.
type infoState struct {
	started        atomic.Bool // peers' queries may use the whole node
	sample         func(counters admin.Node)
	expiredMembers atomic.Uint64
	evictedScripts atomic.Uint64
}

// startReporting runs before the first client is served. It replaces the values in
// CONFIG GET that the cluster or the kernel decides.
func (n *Node) startReporting() {
	n.reflectSharding()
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

// nodeOffset is the replication offset of any node, as far as this one knows. A node that
// is not meant to hold the first group reads from its leader, and so has that offset.
func (n *Node) nodeOffset(id string) uint64 {
	r := n.raft.Route(firstGroup)
	leader, _ := r.Leader()
	if replicas, _ := n.replicas(); id == leader || replicas > 0 && !n.groupInfo(firstGroup).IsVoter(id) {
		return max(r.KnownIndex(leader), r.KnownIndex(n.raft.ID())) // the leader has all that this node has applied
	}
	return r.KnownIndex(id)
}
