package node

import (
	"time"

	"coordd/commands"
	"coordd/commands/changes"
	"coordd/commands/lease"
	"coordd/server/internal/memory"
	"coordd/server/internal/metrics"
	"coordd/store"
)

// mountMetrics serves /metrics, at first only with those of the process.
func (n *Node) mountMetrics() {
	r, server := metrics.New(Version, n.log), n.http.server
	n.http.metrics = r
	r.Add(func(s *metrics.Scrape) {
		s.Flag("serving", "Whether the node has started and accepts clients.", n.checkServing() == nil)
	})
	if n.settings.MetricsAuth == "yes" {
		server.HandlePublic("/metrics", server.Authenticated(server.Require(r, "INFO")))
	} else {
		server.HandlePublic("/metrics", r)
	}
}

// countTotals adds what the engine's own count does not know.
func countTotals(e *commands.Engine) metrics.CountFunc {
	return func(proceed func() bool) (commands.Totals, bool) {
		t, complete := e.Totals(proceed)
		e.Inspect(0, func(tx *store.Tx) {
			t.Leases = lease.Count(tx)
			t.Watches, t.HistoryBytes = changes.Usage(tx)
		})
		return t, complete
	}
}

// addNodeMetrics adds the metrics that need a started node.
func (n *Node) addNodeMetrics() {
	r := n.http.metrics
	keyspace := metrics.NewKeyspace(func() map[uint32]metrics.CountFunc {
		counters := map[uint32]metrics.CountFunc{}
		for replica := range n.hosted() {
			counters[uint32(replica.ID)] = countTotals(replica.Engine)
		}
		return counters
	})
	n.tasks.Go(func() { keyspace.Run(n.running) })
	r.Add(keyspace.Collect)
	r.AddRaft(n.raft, n.activeGroups)
	r.ObserveReplicas(n.raft)
	n.tasks.Go(func() { every(n.running, sampleInterval, func() { r.ObserveReplicas(n.raft) }) })
	r.Add(n.collectPlacement)
	r.AddCommands(n.observed)
	r.Add(n.collectClients)
	r.Add(n.collectMemory)
	r.Add(n.collectDisk)
	r.Add(n.collectBackups)
}

func (n *Node) collectClients(s *metrics.Scrape) {
	c := n.counters()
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
	c, used, limit := n.counters(), float64(memory.Used()), n.live.Int("maxmemory")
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

func (n *Node) collectDisk(s *metrics.Scrape) {
	disk := n.raft.Disk()
	if disk.Total == 0 {
		return
	}
	s.Gauge("disk_free_bytes", "Free space on the file system of the data directory.", float64(disk.Free))
	s.Gauge("disk_size_bytes", "Size of that file system.", float64(disk.Total))
	s.Gauge("disk_required_bytes", "Free space that growing writes need: disk-reserve plus the next snapshots.", float64(disk.Required))
	s.Flag("disk_low", "Whether growing writes to this node's groups fail with DISKFULL.", disk.Low)
}

func (n *Node) collectBackups(s *metrics.Scrape) {
	b := n.BackupStats()
	s.Counter("backups_total", "Backups that this node completed.", b.Completed)
	s.Counter("backup_failures_total", "Backups that failed on this node.", b.Failed)
	s.Timestamp("backup_last_success_timestamp_seconds", "When this node's newest complete backup began, or 0.", b.LastSuccess)
	if !b.LastSuccess.IsZero() {
		s.Gauge("backup_age_seconds", "Age of this node's newest complete backup.", time.Since(b.LastSuccess).Seconds())
	}
}
