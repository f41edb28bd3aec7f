package status

import (
	"slices"
	"strconv"
	"time"

	"coordd/commands"
	changesstate "coordd/commands/state/changes"
	leasestate "coordd/commands/state/lease"
	"coordd/internal/health"
	"coordd/server/internal/metrics"
	"coordd/server/internal/shards"
	"coordd/store"
)

// Collect adds the metrics of placement, disk space, backups and the certificate to a scrape.
func (r *Reporter) Collect(s *metrics.Scrape) {
	r.collectPlacement(s)
	r.collectDisk(s)
	r.collectBackups(s)
	r.collectCertificate(s)
}

func (r *Reporter) collectPlacement(s *metrics.Scrape) {
	replicas, nodes, current := r.Rebalancer.Replicas(), len(r.Topology.Current().Nodes), r.Raft.Placement()
	s.Gauge("replication_factor", "Nodes that should hold each group; 0 means all.", float64(replicas))
	for _, g := range r.groupSlots()[shards.First:] {
		label := []string{"group", strconv.Itoa(g.ID)}
		live, _ := r.Topology.LiveVoters(g.ID)
		_, hosted := r.Raft.Replica(g.ID)
		adding, removing := r.Rebalancer.ReplicaMoves(current, g.ID)
		s.Gauge("group_slots", "Slots that the group owns.", float64(g.SlotCount()), label...)
		s.Flag("group_hosted", "Whether this node has a replica of the group.", hosted, label...)
		s.Flag("group_under_replicated", "Whether the group has fewer live voters than the replication factor calls for.", live < min(replicas, nodes), label...)
		s.Flag("group_replicas_moving", "Whether the group is gaining or losing a replica.", len(adding)+len(removing) > 0, label...)
	}
	s.Flag("quorum_at_risk", "Whether unreachable voters have left a group with no voter to spare.", slices.ContainsFunc(r.groupSlots(), func(g health.Group) bool {
		live, all := r.Topology.LiveVoters(g.ID)
		return live < all && live <= all/2+1
	}))
	plan := r.Topology.Reshard()
	s.Flag("reshard_running", "Whether slots are being moved.", plan.Running())
	s.Gauge("reshard_slots_planned", "Slots that the latest reshard set out to move.", float64(plan.TotalSlots))
	s.Gauge("reshard_slots_moved", "Slots that the latest reshard has moved.", float64(plan.MovedSlots))
}

func (r *Reporter) collectDisk(s *metrics.Scrape) {
	s.Flag("data_directory_lost", "Whether the data directory has been deleted, moved or replaced while the node runs.", r.Raft.DirectoryLost() != nil)
	disk := r.Raft.Disk()
	if disk.Total == 0 {
		return
	}
	s.Gauge("disk_free_bytes", "Free space on the file system of the data directory.", float64(disk.Free))
	s.Gauge("disk_size_bytes", "Size of that file system.", float64(disk.Total))
	s.Gauge("disk_required_bytes", "Free space that growing writes need: disk-reserve plus the next snapshots.", float64(disk.Required))
	s.Flag("disk_low", "Whether growing writes to this node's groups fail with DISKFULL.", disk.Low)
}

func (r *Reporter) collectCertificate(s *metrics.Scrape) {
	h := r.Certificate()
	s.Flag("tls_certificate_problem", "Whether the certificate in use is invalid, or changed TLS files were rejected.", h.Problem != nil)
	if c := h.Expiring; c != nil {
		s.Gauge("tls_certificate_remaining_seconds", "Time until the first certificate of the node's chain expires.", time.Until(c.NotAfter).Seconds())
		s.Gauge("tls_certificate_lifetime_seconds", "How long that certificate is valid in all.", c.NotAfter.Sub(c.NotBefore).Seconds())
	}
}

func (r *Reporter) collectBackups(s *metrics.Scrape) {
	b := r.Backups()
	s.Timestamp("backup_last_success_timestamp_seconds", "When this node's newest complete backup began, or 0.", b.LastSuccess)
	if !b.LastSuccess.IsZero() {
		s.Gauge("backup_age_seconds", "Age of this node's newest complete backup.", time.Since(b.LastSuccess).Seconds())
	}
}

// KeyCounters returns the functions that count the keys of this node's replicas, by group.
func (r *Reporter) KeyCounters() map[int]metrics.CountFunc {
	counters := map[int]metrics.CountFunc{}
	for replica := range r.Raft.Hosted() {
		counters[replica.ID] = func(proceed func() bool) (commands.Totals, bool) {
			t, complete := replica.Engine.Totals(r.Settings.DNSPrefix, proceed)
			replica.Engine.Inspect(0, func(tx *store.Tx) {
				t.Leases = leasestate.Count(tx)
				t.Watches, t.HistoryBytes = changesstate.Usage(tx)
				_, t.OnceSessions, t.OnceBytes = commands.OnceUsage(tx)
			})
			return t, complete
		}
	}
	return counters
}

// QueueCounter returns a function that visits the queues of the hosted groups. pattern selects them, and none if it is empty.
func (r *Reporter) QueueCounter(pattern func() string) metrics.VisitFunc[commands.QueueSummary] {
	return func(proceed func() bool, visit func(metrics.Named[commands.QueueSummary])) bool {
		return r.inHostedGroups(pattern(), func(group int, e *commands.Engine, pattern string) bool {
			return e.Queues(pattern, proceed, func(q commands.QueueSummary) {
				visit(metrics.Named[commands.QueueSummary]{Group: group, DB: q.DB, Name: q.Name, Summary: q})
			})
		})
	}
}

// PoolCounter is QueueCounter for pools.
func (r *Reporter) PoolCounter(pattern func() string) metrics.VisitFunc[commands.PoolSummary] {
	return func(proceed func() bool, visit func(metrics.Named[commands.PoolSummary])) bool {
		return r.inHostedGroups(pattern(), func(group int, e *commands.Engine, pattern string) bool {
			return e.Pools(pattern, r.Settings.DNSPrefix, proceed, func(p commands.PoolSummary) {
				visit(metrics.Named[commands.PoolSummary]{Group: group, DB: p.DB, Name: p.Name, Summary: p})
			})
		})
	}
}

func (r *Reporter) inHostedGroups(pattern string, count func(group int, e *commands.Engine, pattern string) bool) (complete bool) {
	if pattern == "" {
		return true
	}
	for replica := range r.Raft.Hosted() {
		if !count(replica.ID, replica.Engine, pattern) {
			return false
		}
	}
	return true
}
