package metrics

import (
	"strconv"
	"time"

	"coordd/raftfsm"
	"coordd/ring"
	"coordd/server/internal/shards"
)

// AddRaft exports this node's view of the cluster, and of the groups up to highest().
func (r *Registry) AddRaft(node *shards.Raft, highest func() int) {
	r.Add(func(s *Scrape) {
		s.Gauge("feature_version", "Cluster feature version.", float64(node.FeatureVersion()))
		if offset, ok := node.ClockOffset(); ok {
			s.Gauge("clock_offset_seconds", "How far this node's clock is ahead of the majority's.", offset.Seconds())
		}
		for id := range highest() + 1 {
			// Nodes without a replica report this too, since all that have one may be down.
			leader, _ := node.Leader(id)
			s.Flag("raft_has_leader", "Whether this node is the leader or is connected to it.", leader != "" && node.HasLeader(id), groupLabel(id)...)
			if g := node.Local(id); g != nil {
				collectGroup(s, g)
				collectFollowers(s, g)
			}
		}
	})
}

func groupLabel(id int) []string { return []string{"group", strconv.Itoa(id)} }

// ObserveReplicas times the operations of the node's current replicas. Call it again, from
// one goroutine at a time, when they may have changed.
func (r *Registry) ObserveReplicas(node *shards.Raft) {
	for id := range node.Groups() + 1 {
		if g := node.Local(id); g != nil {
			if r.timings[id] == nil {
				r.timings[id] = r.addTimings(id)
			}
			g.ObserveTimings(r.timings[id])
		}
	}
}

type timingObserver func(raftfsm.Operation, time.Duration)

func (r *Registry) addTimings(group int) timingObserver {
	add := func(name, help string, bounds []time.Duration) *histogram {
		h := newHistogram(bounds)
		r.Add(func(s *Scrape) { h.collect(s, name, help, groupLabel(group)...) })
		return h
	}
	short, long := exponential(125*time.Microsecond, 2, 17), exponential(10*time.Millisecond, 4, 8)
	timings := [...]*histogram{
		raftfsm.OpCommit:   add("raft_commit_duration_seconds", "Time on the leader from proposing an entry until it is applied.", short),
		raftfsm.OpFsync:    add("raft_fsync_duration_seconds", "Time to append to the log and sync it.", short),
		raftfsm.OpSnapshot: add("raft_snapshot_duration_seconds", "Time to write a snapshot and compact the log.", long),
	}
	return func(op raftfsm.Operation, took time.Duration) { timings[op].observe(took) }
}

func collectGroup(s *Scrape, g *raftfsm.Group) {
	status, counters, label := g.Status(), g.Counters(), groupLabel(int(g.ID))
	voters := 0
	for _, server := range status.Servers {
		if server.Voter {
			voters++
		}
	}
	s.Flag("raft_is_leader", "Whether this node leads the group.", status.Role == "leader", label...)
	s.Gauge("raft_voters", "Voting members.", float64(voters), label...)
	s.Gauge("raft_term", "Current term.", float64(status.Term), label...)
	s.Gauge("raft_last_log_index", "Last entry in the local log.", float64(status.LastLog), label...)
	s.Gauge("raft_commit_index", "Last entry known to be committed.", float64(status.Commit), label...)
	s.Gauge("raft_applied_index", "Last entry applied.", float64(status.Applied), label...)
	s.Gauge("raft_snapshot_index", "Last entry in the newest snapshot.", float64(status.Snapshot), label...)
	s.Timestamp("raft_snapshot_timestamp_seconds", "Time of the newest snapshot, or 0.", time.UnixMilli(status.Snapped), label...)
	s.Counter("raft_snapshot_failures_total", "Snapshots that failed.", counters.SnapshotFailures, label...)
	s.Counter("raft_leader_changes_total", "Newly elected leaders that this node has seen.", counters.LeaderChanges, label...)
	s.Counter("raft_elections_total", "Times that this node became a candidate.", counters.Elections, label...)
}

func collectFollowers(s *Scrape, g *raftfsm.Group) {
	commit := g.Status().Commit
	for _, f := range g.Followers() {
		labels := append(groupLabel(int(g.ID)), "follower", f.ID, "peer_addr", f.PeerAddr)
		s.Flag("raft_follower_up", "Whether a follower answers this leader.", time.Since(f.LastReply) < ring.DownAfter, labels...)
		if f.Match > 0 { // otherwise unknown
			s.Gauge("raft_follower_lag_entries", "Committed entries that a follower lacks.", float64(commit-min(commit, f.Match)), labels...)
		}
	}
}
