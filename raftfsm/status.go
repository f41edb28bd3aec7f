package raftfsm

import (
	"strconv"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/cluster"
)

// Status describes a group as this node sees it.
type Status struct {
	Group      uint32
	Role       string // "leader", "follower", "candidate" or "nonvoter"
	Ready      bool   // a leader is known, and this node can reach it or is it
	Term       uint64
	Leader     string // node ID, "" if unknown
	LeaderAddr string // peer address
	Commit     uint64
	Applied    uint64
	LastLog    uint64
	FirstLog   uint64
	Snapshot   uint64 // index of the newest snapshot, 0 if there is none
	Snapped    int64  // when that was taken (Unix ms on this machine's clock), 0 if there is none
	LogTime    int64  // ms
	ChainHash  uint64 // over all entries and replies up to ChainIndex
	ChainIndex uint64
	Checkpoint Checkpoint // the newest; zero if there was none
	Servers    []Server

	LastContact time.Time // when a leader last reached this follower; zero if none has
	Installing  bool      // it is receiving a snapshot

	Snapshotting   bool // it is taking a snapshot
	SnapshotFailed bool // its last attempt failed
}

// Status does not wait.
func (g *Group) Status() Status {
	r, leader, hashes := g.replica, g.replica.Leader(), g.replica.Hashes()
	s := Status{
		Group: g.ID, Role: "follower", Ready: !r.Closed() && g.route.Ready(), Term: r.Term(), Leader: leader.ID, LeaderAddr: leader.PeerAddr,
		Commit: r.Raft.CommitIndex(), Applied: r.Applied(), LastLog: r.Raft.LastIndex(), LogTime: r.LogTime() + r.Skipped(),
		ChainIndex: hashes.Latest.Index, ChainHash: hashes.Latest.Hash, Checkpoint: hashes.State, Servers: r.Servers(),
		LastContact: r.Raft.LastContact(), Installing: r.Transport.ReceivingSnapshot(),
		Snapshotting: g.snapshots.Running.Load() > 0, SnapshotFailed: g.snapshots.LastFailed.Load(),
	}
	s.FirstLog, _ = r.Log.FirstIndex()
	if list, err := r.Snapshots.List(); err == nil && len(list) > 0 {
		id := list[0].ID // raft.FileSnapshotStore makes it of the term, index and time
		s.Snapshot = list[0].Index
		s.Snapped, _ = strconv.ParseInt(id[strings.LastIndexByte(id, '-')+1:], 10, 64)
	}
	switch state := r.Raft.State(); {
	case !cluster.HasVoter(s.Servers, r.Env.NodeID):
		s.Role = "nonvoter"
	case state == raft.Leader:
		s.Role = "leader"
	case state == raft.Candidate:
		s.Role = "candidate"
	}
	return s
}

// Leader returns the ID of the group's leader, or "" if none is known, and the current
// term. It is much cheaper than Status.
func (g *Group) Leader() (id string, term uint64) { return g.replica.Leader().ID, g.replica.Term() }

// Leads reports whether this node leads the group and serves it.
func (g *Group) Leads() bool { return g.replica.Leads() }

// LeaderTerm returns the term in which Leads is true, or 0.
func (g *Group) LeaderTerm() uint64 {
	if g.replica.Closed() {
		return 0
	}
	return g.replica.ServingTerm()
}

// FeatureVersion returns the group's feature version as applied on this node.
func (g *Group) FeatureVersion() int { return g.replica.FeatureVersion() }

// Replaying reports whether the replica is applying committed entries that were in its log when
// it was opened.
func (g *Group) Replaying() bool { return g.replica.Replaying() }

// Counters are a group's events on this node since it started.
type Counters struct {
	LeaderChanges    uint64 // terms whose leader became known, including the first
	Elections        uint64 // times that this node became a candidate
	SnapshotFailures uint64
}

// Counters returns the group's counters.
func (g *Group) Counters() Counters {
	return Counters{g.replica.Stats.LeaderChanges.Load(), g.replica.Stats.Elections.Load(), g.snapshots.Failures.Load()}
}

// ObserveTimings has f called after each Operation, concurrently. f must not block.
func (g *Group) ObserveTimings(f func(Operation, time.Duration)) { g.replica.Stats.Observer.Store(&f) }

// Follower is a leader's record of another member of its group.
type Follower struct {
	Server
	Match      uint64    // the last entry that it is known to have; 0 if unknown
	LastReply  time.Time // zero if it has not answered in this term
	Installing bool      // a snapshot is being sent to it
	Stalled    bool      // it answers heartbeats, but not entries or status requests
}

// Followers returns the progress of the other members, or nil unless this node is the
// leader. It does not wait.
func (g *Group) Followers() (list []Follower) {
	r := g.replica
	for _, s := range r.Servers() {
		if r.IsLeader() && s.ID != r.Env.NodeID {
			f := r.Transport.Follower(raft.ServerID(s.ID), r.Term())
			list = append(list, Follower{s, g.KnownIndex(s.ID), f.LastReply, f.Installing, g.leadership.Stalls.Has(s.ID)})
		}
	}
	return list
}

// KnownIndex returns the last entry that a node is known to have, or 0. A leader learns it
// from acknowledgments, and other nodes from the status exchanged every second.
func (g *Group) KnownIndex(id string) uint64 { return g.route.KnownIndex(id) }
