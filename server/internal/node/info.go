package node

import (
	"crypto/rand"
	"encoding/hex"
	"os"
	"sync"
	"time"

	"coordd/frontend/admin"
	"coordd/internal/health"
	"coordd/server/internal/metrics"
)

// sampleInterval is how often INFO's rates and memory peak, and the recent traffic, are sampled.
const sampleInterval = 500 * time.Millisecond

func (n *Node) commandsServed() uint64 { return n.handler.Stats().Commands }

func (n *Node) traffic() health.Traffic {
	stats := n.handler.Stats()
	return health.Traffic{Commands: stats.Commands, AcrossGroups: stats.AcrossGroups}
}

// activity counts the entries that this node has applied and the commands of its clients.
func (n *Node) activity() (total uint64) {
	for _, g := range n.raft.Locals() {
		total += g.Status().Applied
	}
	return total + n.commandsServed()
}

// nodeInfo is what INFO shows of this process.
func (n *Node) nodeInfo() admin.Node {
	info := admin.Node{Started: n.counters.Started}
	info.Version, info.RunID, info.Port = Version, n.runID, n.settings.MainPort()
	info.Executable, info.ConfigFile = executable(), n.settings.Config
	info.Ready, info.MaxClients, info.Blocked = true, int(n.live.Int("maxclients")), n.blocker.Blocked()+n.pauses.Waiting()
	info.FeatureVersion = n.raft.FeatureVersion()
	info.MaxMemoryPolicy = n.live.Get(policySetting)
	info.MaxMemory = uint64(n.live.Int("maxmemory"))
	for r := range n.raft.Hosted() {
		s := r.Raft.Status()
		if s.Snapped > info.LastSnapshot.UnixMilli() {
			info.LastSnapshot = time.UnixMilli(s.Snapped)
		}
		info.Ready = info.Ready && !r.Raft.Replaying()
		info.UnsavedEntries += s.Applied - min(s.Snapshot, s.Applied)
		info.Snapshotting = info.Snapshotting || s.Snapshotting
		info.SnapshotFailed = info.SnapshotFailed || s.SnapshotFailed
	}
	info.Backups, info.Ephemeral = n.backups.Stats(), !n.settings.Durable()
	info.Tracking, info.WatchedKeys = n.tracker.Stats().Clients, n.handler.Stats().WatchedKeys
	return info
}

// newRunID is Redis's run_id: 40 hexadecimal digits, new at each start.
func newRunID() string {
	var b [20]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

func (n *Node) collectClients(s *metrics.Scrape) {
	s.Gauge("node_info", "Always 1; the labels give the node ID, client address and zone.", 1, "id", n.raft.ID(), "addr", n.settings.Advertise, "zone", n.settings.Zone)
	s.Gauge("clients_connected", "Open client connections.", float64(n.wire.Stats().Connections))
	s.Gauge("clients_blocked", "Clients waiting in a blocking command.", float64(n.blocker.Blocked()+n.pauses.Waiting()))
	s.Gauge("clients_max", "The maxclients setting.", float64(n.live.Int("maxclients")))
}

func (n *Node) collectMemory(s *metrics.Scrape) {
	limit := n.live.Int("maxmemory")
	evicting := limit > 0 && n.evictor.Enabled()
	s.Gauge("memory_used_bytes", "The estimated size of the data, which is what counts against maxmemory.", float64(n.usedMemory()))
	s.Gauge("memory_max_bytes", "The maxmemory setting; 0 means no limit.", float64(limit))
	s.Flag("memory_eviction_enabled", "Whether there is a limit with an evicting policy.", evicting)
	s.Flag("memory_reserve_full", "Whether new leases, locks and other coordination state fail with OOM.", n.evictor.ReserveFull())
}

// executable is empty if the path is unknown.
var executable = sync.OnceValue(func() string {
	path, _ := os.Executable()
	return path
})
