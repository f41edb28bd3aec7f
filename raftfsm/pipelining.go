package raftfsm

import (
	"sync"
	"time"

	"coordd/raftfsm/internal/transport"
)

const (
	// maxInFlight is how many entries may be with raft and not yet applied.
	maxInFlight = transport.PipelineDepth
	// minNetworkTime is the part of a commit beyond the sync from which pipelining pays. Below
	// it, further entries in flight only get smaller, and each costs as much CPU time.
	minNetworkTime = 750 * time.Microsecond
	// latencyWindow is how long a sample counts: between one and two such periods.
	latencyWindow = 10 * time.Second
)

// pipelining decides from a group's measured latencies whether an entry may start before the
// previous one has committed. The disk syncs one entry at a time, so that saves only the time
// spent on the network, and it pays once that is the larger part.
type pipelining struct {
	sync, commit latency
}

// interval returns the least time between the starts of two entries in flight, or 0 if there
// should be only one.
func (p *pipelining) interval() time.Duration {
	sync, commit := p.sync.lowest(), p.commit.lowest()
	if commit-sync < max(sync, minNetworkTime) {
		return 0
	}
	return commit / maxInFlight
}

// latency summarizes the recent durations of an operation.
type latency struct {
	mu                sync.Mutex // guards all below
	current, previous time.Duration
	mean              time.Duration // exponentially weighted
	since             time.Time     // start of the current window
}

func (m *latency) add(d time.Duration) {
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

// lowest, unlike the mean, does not grow with queueing.
func (m *latency) lowest() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return min(m.current, m.previous)
}

// excess is by how much recent samples have exceeded the lowest.
func (m *latency) excess() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mean - min(m.current, m.previous)
}
