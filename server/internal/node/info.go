package node

import (
	"crypto/rand"
	"encoding/hex"
	"os"
	"time"

	"coordd/commands/admin"
	"coordd/server/internal/memory"
	"coordd/server/internal/metrics"
)

// sampleInterval is how often INFO's rates and memory peak are sampled.
const sampleInterval = 500 * time.Millisecond

// readCounters implements status.Counters.Read.
func (n *Node) readCounters() (stats admin.Node) {
	wire, done := n.wire.Stats(), n.handler.Stats()
	stats.Connections, stats.Rejected = wire.Total+wire.Rejected, wire.Rejected+wire.TurnedAway
	stats.BytesIn, stats.BytesOut = wire.BytesIn, wire.BytesOut
	stats.Commands, stats.Errors = done.Commands, done.Errors+n.observed.ScriptErrors()
	stats.InputOverruns, stats.OutputOverruns = wire.InputOverruns, wire.Overruns-wire.InputOverruns
	stats.WatchedKeys = done.WatchedKeys
	cache := n.evictor.Stats()
	stats.Hits, stats.Misses, stats.Evicted = cache.Hits, cache.Misses, cache.Evicted
	stats.Denied = admin.Denied(n.users.Stats())
	return stats
}

func (n *Node) commandsServed() uint64 { return n.handler.Stats().Commands }

// Activity counts the entries that this node has applied and the commands of its clients.
func (n *Node) Activity() (total uint64) {
	for _, g := range n.raft.Locals() {
		total += g.Status().Applied
	}
	return total + n.commandsServed()
}

// nodeInfo is what INFO shows of this process.
func (n *Node) nodeInfo() admin.Node {
	executable, _ := os.Executable() // empty if unknown
	info := n.counters.SinceReset()
	info.Version, info.RunID, info.Port = Version, n.runID, n.settings.MainPort()
	info.Executable, info.ConfigFile = executable, n.settings.Config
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
	info.Backups = n.backups.Stats()
	heard, tracked := n.hub.Stats(), n.tracker.Stats()
	info.Audience = admin.Audience{
		Channels: heard.Channels, Patterns: heard.Patterns, ShardChannels: heard.Shards,
		Tracking: tracked.Clients, TrackedKeys: tracked.Keys, TrackedItems: tracked.Items, TrackedPrefixes: tracked.Prefixes,
	}
	return info
}

// newRunID is Redis's run_id: 40 hexadecimal digits, new at each start.
func newRunID() string {
	var b [20]byte
	_, _ = rand.Read(b[:]) // never fails
	return hex.EncodeToString(b[:])
}

func (n *Node) collectTransactions(s *metrics.Scrape) {
	stats := n.transactions.Stats()
	s.Counter("cross_group_transactions_total", "Commands of this node's clients that ran atomically in several Raft groups.", stats.Committed)
	s.Counter("cross_group_aborts_total", "Attempts at them that gave up their keys. Most are repeated.", stats.Aborted)
	s.Counter("cross_group_recoveries_total", "Transactions of silent nodes that this node completed or aborted, once for each group.", stats.Recovered)
}

func (n *Node) collectClients(s *metrics.Scrape) {
	c := n.counters.Total()
	s.Gauge("node_info", "Always 1; the labels give the node ID, client address and zone.", 1, "id", n.raft.ID(), "addr", n.settings.Advertise, "zone", n.settings.Zone)
	s.Gauge("clients_connected", "Open client connections.", float64(n.wire.Stats().Connections))
	s.Gauge("clients_blocked", "Clients waiting in a blocking command.", float64(n.blocker.Blocked()+n.pauses.Waiting()))
	s.Gauge("clients_max", "The maxclients setting.", float64(n.live.Int("maxclients")))
	s.Counter("connections_total", "Client connections received.", c.Connections)
	s.Counter("connections_rejected_total", "Connections refused by maxclients or protected mode.", c.Rejected)
	s.Counter("network_received_bytes_total", "Bytes read from clients.", c.BytesIn)
	s.Counter("network_sent_bytes_total", "Bytes written to clients.", c.BytesOut)
	for reason, count := range map[string]uint64{"auth": c.Denied.Auth, "command": c.Denied.Command, "key": c.Denied.Key, "channel": c.Denied.Channel} {
		s.Counter("acl_denials_total", "Failed logins and permission checks.", count, "reason", reason)
	}
}

func (n *Node) collectMemory(s *metrics.Scrape) {
	c, used, limit := n.counters.Total(), float64(memory.Used()), n.live.Int("maxmemory")
	evicting := limit > 0 && n.evictor.Enabled()
	if evicting {
		used = float64(n.evictor.LastUsed())
	}
	s.Gauge("memory_used_bytes", "What counts against maxmemory: the live heap, or the data under an evicting policy.", used)
	s.Gauge("memory_max_bytes", "The maxmemory setting; 0 means no limit.", float64(limit))
	s.Flag("memory_eviction_enabled", "Whether there is a limit with an evicting policy.", evicting)
	s.Flag("memory_reserve_full", "Whether new leases, locks and other coordination state fail with OOM.", n.evictor.ReserveFull())
	s.Counter("keyspace_hits_total", "Lookups that found their key.", c.Hits)
	s.Counter("keyspace_misses_total", "Lookups that did not find their key.", c.Misses)
	s.Counter("keys_expired_total", "Keys deleted by their TTL.", c.Expired)
	s.Counter("keys_evicted_total", "Keys evicted because of maxmemory.", c.Evicted)
}
