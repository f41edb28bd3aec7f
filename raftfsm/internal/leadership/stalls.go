package leadership

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
	"coordd/raftfsm/internal/transport"
)

const (
	reportStallAfter = 2 * time.Second
	// stepDownAfter leaves time to replace a dead connection.
	stepDownAfter = transport.RPCTimeout + checkInterval
)

// Stalls tracks the followers that answer a leader's heartbeats, but not its entries or its status
// requests. Raft takes them for healthy. The zero value is ready to use.
type Stalls struct {
	mu   sync.Mutex // guards byID
	byID map[string]stall
}

type stall struct {
	term, appends uint64        // of transport.Follower, at the last check
	length        time.Duration // counted in checks, so that a pause of this process adds nothing
	allowance     time.Duration // for a large request
}

// Has reports whether a follower is stalled.
func (s *Stalls) Has(id string) bool { return s.length(id) >= reportStallAfter }

func (s *Stalls) length(id string) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byID[id].length - s.byID[id].allowance
}

// update must be called every checkInterval. It returns the followers that answer heartbeats.
func (s *Stalls) update(g *Group, unanswered func(id string) bool) (live map[string]stall) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !g.IsLeader() {
		s.byID = nil
		return nil
	}
	term, live := g.Term(), map[string]stall{}
	for _, m := range g.Servers() {
		f := g.Transport.Follower(raft.ServerID(m.ID), term)
		if time.Since(f.LastReply) > 2*g.Env.HeartbeatTimeout {
			continue
		}
		last, now := s.byID[m.ID], stall{term: term, appends: f.Appends, allowance: storage.WriteTime(f.LargeRequest)}
		stuck := f.Appends == last.appends && f.Match < g.Raft.LastIndex() && !f.Installing
		if last.term == term && (stuck || unanswered(m.ID)) {
			now.length = last.length + checkInterval
		}
		live[m.ID] = now
	}
	s.byID = live
	return live
}
