package transport

import (
	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/rpc"
)

// The first request on a new connection takes four round trips with TLS. Between distant nodes that is more than
// raft gives a candidate for its votes, or a leader for its first heartbeat. So connections are opened beforehand.

// Connect opens the connections that this node needs to be elected and to lead. It returns when a majority
// of the voters has answered, or all attempts have ended.
func (t *Transport) Connect() {
	r := t.served.Load()
	if r == nil {
		return
	}
	var others []raft.Server
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter && s.ID != t.cfg.ID {
			others = append(others, s)
		}
	}
	results := rpc.FanOut(others, func(s raft.Server) error { return t.ConnectTo(s.ID, s.Address) })
	need := (len(others) + 1) / 2
	for pending := len(others); pending > 0 && need > 0; pending-- {
		select {
		case err := <-results:
			if err == nil {
				need--
			}
		case <-t.cfg.Closed:
			return
		}
	}
}

// ConnectTo opens the connections to one node. It asks for a pre-vote in term 0, which no node grants.
func (t *Transport) ConnectTo(id raft.ServerID, addr raft.ServerAddress) error {
	return t.RequestPreVote(id, addr, &raft.RequestPreVoteRequest{RPCHeader: t.header()}, &raft.RequestPreVoteResponse{})
}

// connect starts to open both connections to a node, with empty requests that it will refuse.
func (s *Shared) connect(id raft.ServerID, addr raft.ServerAddress) {
	s.heartbeats(id, addr, nil, func([]byte, error) {})
	s.entries(id, addr, nil, func([]byte, error) {})
}
