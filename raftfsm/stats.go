package raftfsm

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Operation is something whose duration a group reports to ObserveTimings.
type Operation int

// The timed operations. Only successes are reported.
const (
	OpCommit   Operation = iota // on the leader, from proposing a batch of commands until it is applied
	OpFsync                     // appending entries to the local log and syncing it
	OpSnapshot                  // writing a snapshot and compacting the log
)

// Counters are a group's events on this node since it started.
type Counters struct {
	LeaderChanges    uint64 // terms whose leader became known, including the first
	Elections        uint64 // times that this node became a candidate
	SnapshotFailures uint64
}

type groupStats struct {
	leaderChanges, elections, snapshotFailures atomic.Uint64

	snapshotting   atomic.Int32 // running calls of Snapshot
	snapshotFailed atomic.Bool  // the last one

	leaderTerm atomic.Uint64 // the last term counted in leaderChanges
	observer   atomic.Pointer[func(Operation, time.Duration)]
}

// Counters returns the group's counters.
func (g *Group) Counters() Counters {
	return Counters{g.stats.leaderChanges.Load(), g.stats.elections.Load(), g.stats.snapshotFailures.Load()}
}

// ObserveTimings has f called after each Operation, concurrently. f must not block.
func (g *Group) ObserveTimings(f func(Operation, time.Duration)) { g.stats.observer.Store(&f) }

func (s *groupStats) timed(op Operation, began time.Time) {
	if f := s.observer.Load(); f != nil {
		(*f)(op, time.Since(began))
	}
}

// count runs in raft's observer filter, which unlike the channel misses nothing.
func (s *groupStats) count(o *raft.Observation) {
	switch event := o.Data.(type) {
	case raft.LeaderObservation:
		if term := o.Raft.CurrentTerm(); event.LeaderID != "" && s.leaderTerm.Swap(term) != term {
			s.leaderChanges.Add(1)
		}
	case raft.RaftState:
		if event == raft.Candidate {
			s.elections.Add(1)
		}
	}
}

// ClockOffset returns how far this node's clock is ahead of the majority's, beyond what
// network delay can explain. ok is false unless a majority answered in the last second or two.
func (n *Node) ClockOffset() (offset time.Duration, ok bool) {
	s := n.lastSurvey.Load()
	if s == nil {
		return 0, false
	}
	return n.clockOffset(*s)
}

func (n *Node) clockOffset(s survey) (offset time.Duration, ok bool) {
	wall, ok := s.majorityWall(n.Group(MetaGroup).voters())
	if !ok {
		return 0, false
	}
	own := s[n.id].wall()
	return time.Duration(max(0, own.lo-wall.hi)+min(0, own.hi-wall.lo)) * time.Microsecond, true
}
