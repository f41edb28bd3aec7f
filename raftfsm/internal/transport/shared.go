package transport

import (
	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

// CallFunc sends an encoded request to a node without blocking, and calls done once. Requests
// to one node arrive in order. done does not block.
type CallFunc func(id raft.ServerID, addr raft.ServerAddress, body []byte, done func(reply []byte, err error))

// maxSharedBytes is the largest request on a shared connection. Others use a connection of
// their group, so that they do not delay the other groups.
const maxSharedBytes = 256 << 10

// Shared carries the AppendEntries requests of all groups over two connections to each node: one
// for entries and one for heartbeats. Messages that are ready together share a system call.
type Shared struct {
	entries, heartbeats CallFunc
}

// NewShared returns the Shared of a node.
func NewShared(entries, heartbeats CallFunc) *Shared {
	return &Shared{entries: entries, heartbeats: heartbeats}
}

// fitsShared reports whether a request should use a shared connection.
func fitsShared(req *raft.AppendEntriesRequest) bool {
	return storage.DataSize(req.Entries) <= maxSharedBytes
}

// send calls done with the response.
func (s *Shared) send(id raft.ServerID, addr raft.ServerAddress, body []byte, heartbeat bool, done func(raft.AppendEntriesResponse, error)) {
	decode := func(reply []byte, err error) {
		if err == nil {
			done(DecodeResponse(reply))
			return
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
