package monitor

import (
	"maps"
	"sync"
	"time"

	"coordd/raftfsm/internal/cluster"
)

// FailureDetector tracks how long other nodes have been silent. Answers to surveys and heartbeats,
// and forwarded commands, count as signs of life. Raft does not use this failure detector.
//
// Only silence that this node has observed counts, so the time between two requests is capped at
// SurveyInterval. Otherwise a node that was paused would find all others dead.
type FailureDetector struct {
	mu    sync.Mutex // guards nodes
	nodes map[string]contact
}

type contact struct {
	asked   time.Time     // for the last time
	updated time.Time     // when silent was
	silent  time.Duration // until then
}

// silence returns 0 for a node that was never asked.
func (c contact) silence() time.Duration {
	if c.asked.IsZero() {
		return 0
	}
	return c.silent + min(time.Since(c.updated), SurveyInterval)
}

func (d *FailureDetector) asked(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.nodes == nil {
		d.nodes = map[string]contact{}
	}
	d.nodes[id] = contact{time.Now(), time.Now(), d.nodes[id].silence()}
}

// Heard records a sign of life, unless the node was never asked.
func (d *FailureDetector) Heard(id string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if c, ok := d.nodes[id]; ok {
		d.nodes[id] = contact{asked: c.asked, updated: time.Now()}
	}
}

// Silent returns how long a node has not answered, or 0 if it is not tracked.
func (d *FailureDetector) Silent(id string) time.Duration {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.nodes[id].silence()
}

const (
	// DownAfter is the silence after which a node gets no new replicas, and may be replaced. One
	// that has only changed its address has said so by then.
	DownAfter = 2 * SurveyInterval

	cutOffAfter    = 3 * SurveyInterval // of silence, a node is not expected to answer a vote request
	untrackedAfter = 5 * SurveyInterval // without a request, a node must have lost its vote
)

// hearsMajority reports whether a majority of voters, which may include this node, answers it.
func (d *FailureDetector) hearsMajority(voters []cluster.Member) bool {
	return majority(voters, func(id string) bool { return d.Silent(id) < cutOffAfter })
}

func majority(voters []cluster.Member, counts func(id string) bool) bool {
	n := 0
	for _, m := range voters {
		if counts(m.ID) {
			n++
		}
	}
	return n > len(voters)/2
}

// SilentFor returns the tracked nodes that have been silent for at least so long, in no order.
func (d *FailureDetector) SilentFor(least time.Duration) (ids []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for id, c := range d.nodes {
		if c.silence() >= least && time.Since(c.asked) < untrackedAfter {
			ids = append(ids, id)
		}
	}
	return ids
}

// Witness remembers the highest index that each other node has reported as applied. A node that
// starts on an old copy of its data directory has forgotten entries and votes, and learns it from this.
type Witness struct {
	mu      sync.Mutex                   // guards applied
	applied map[string]map[uint32]uint64 // by node ID and group
}

func (w *Witness) note(id string, group uint32, index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.applied == nil {
		w.applied = map[string]map[uint32]uint64{}
	}
	if w.applied[id] == nil {
		w.applied[id] = map[uint32]uint64{}
	}
	w.applied[id][group] = max(w.applied[id][group], index)
}

// Applied returns a node's indexes by group.
func (w *Witness) Applied(id string) map[uint32]uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	return maps.Clone(w.applied[id])
}
