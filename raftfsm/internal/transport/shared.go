package transport

import (
	"errors"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/rpc"
)

// CallFunc sends an encoded request to a node without blocking, and calls done once. Requests
// to one node arrive in order. done does not block.
type CallFunc func(id raft.ServerID, addr raft.ServerAddress, body []byte, done func(reply []byte, err error))

const (
	// maxSharedBytes is the largest request on a shared connection. Others use a connection of
	// their group, so that they do not delay the other groups.
	maxSharedBytes = 256 << 10
	// probeInterval is how often a node that runs an older coordd is tried again.
	probeInterval = 10 * time.Second
)

// Shared carries the AppendEntries requests of all groups over two connections to each node: one
// for entries and one for heartbeats. Messages that are ready together share a system call.
type Shared struct {
	entries, heartbeats CallFunc

	mu          sync.Mutex                  // guards unsupported
	unsupported map[raft.ServerID]time.Time // until when
}

// NewShared returns the Shared of a node.
func NewShared(entries, heartbeats CallFunc) *Shared {
	return &Shared{entries: entries, heartbeats: heartbeats, unsupported: map[raft.ServerID]time.Time{}}
}

// carries reports whether a request should use a shared connection.
func (s *Shared) carries(id raft.ServerID, bytes int) bool {
	return bytes <= maxSharedBytes && s.supports(id)
}

// supports reports whether a node is believed to understand EncodeRequest.
func (s *Shared) supports(id raft.ServerID) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	until, found := s.unsupported[id]
	return !found || time.Now().After(until)
}

// send calls done with the response.
func (s *Shared) send(id raft.ServerID, addr raft.ServerAddress, body []byte, heartbeat bool, done func(raft.AppendEntriesResponse, error)) {
	decode := func(reply []byte, err error) {
		if err == nil {
			done(DecodeResponse(reply))
			return
		}
		if errors.Is(err, rpc.ErrUnsupported) {
			s.mu.Lock()
			s.unsupported[id] = time.Now().Add(probeInterval)
			s.mu.Unlock()
		}
		done(raft.AppendEntriesResponse{}, err)
	}
	if heartbeat {
		s.heartbeats(id, addr, body, decode)
	} else {
		s.entries(id, addr, body, decode)
	}
}

// isHeartbeat recognizes the requests that raft may handle outside its main loop.
func isHeartbeat(req *raft.AppendEntriesRequest) bool {
	return req.Term != 0 && req.PrevLogEntry == 0 && req.PrevLogTerm == 0 && len(req.Entries) == 0 && req.LeaderCommitIndex == 0
}
