package replica

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Operation is something whose duration a replica reports.
type Operation int

// The timed operations. Package raftfsm describes them.
const (
	OpCommit Operation = iota
	OpFsync
	OpSnapshot
)

// Stats are a replica's counters and latencies.
type Stats struct {
	LeaderChanges, Elections atomic.Uint64
	Latency                  [OpSnapshot + 1]Latency
	Observer                 atomic.Pointer[func(Operation, time.Duration)] // must not block

	leaderTerm atomic.Uint64 // the last term counted in LeaderChanges
}

// Record takes an operation that has just succeeded.
func (s *Stats) Record(op Operation, began time.Time) {
	took := time.Since(began)
	s.Latency[op].Add(took)
	if f := s.Observer.Load(); f != nil {
		(*f)(op, took)
	}
}

// observe counts an event, and reports whether it is a change of the role or the leader.
func (s *Stats) observe(o *raft.Observation) bool {
	switch event := o.Data.(type) {
	case raft.LeaderObservation:
		if term := o.Raft.CurrentTerm(); event.LeaderID != "" && s.leaderTerm.Swap(term) != term {
			s.LeaderChanges.Add(1)
		}
	case raft.RaftState:
		if event == raft.Candidate {
			s.Elections.Add(1)
		}
	default:
		return false
	}
	return true
}

// latencyWindow is how long a sample counts: between one and two such periods.
const latencyWindow = 10 * time.Second

// Latency summarizes the recent durations of an operation.
type Latency struct {
	mu                sync.Mutex // guards all below
	current, previous time.Duration
	mean              time.Duration // exponentially weighted
	since             time.Time     // start of the current window
}

// Add takes a sample.
func (m *Latency) Add(d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mean += (d - m.mean) / 16
	switch now := time.Now(); {
	case m.since.IsZero():
		m.current, m.previous, m.mean, m.since = d, d, d, now
	case now.Sub(m.since) > latencyWindow:
		m.current, m.previous, m.since = d, m.current, now
	default:
		m.current = min(m.current, d)
	}
}

// Lowest returns the lowest sample, which unlike the mean does not grow with queueing.
func (m *Latency) Lowest() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return min(m.current, m.previous)
}

// Excess returns by how much recent samples have exceeded the lowest.
func (m *Latency) Excess() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mean - min(m.current, m.previous)
}
