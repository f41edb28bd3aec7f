package transport

import (
	"strings"

	"github.com/hashicorp/raft"
)

// Raft assumes that whoever answers at an address is the configured node. An empty replacement
// at a lost node's address could then vote in its name for a leader that lacks acknowledged
// entries. So each connection names the intended node, and any other refuses it.

// joinTarget encodes the node ID in the address that raft's transport passes to Dial.
func joinTarget(id raft.ServerID, addr raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + addr
}

// splitTarget reverses joinTarget. IDs contain no "@".
func splitTarget(to raft.ServerAddress) (id string, addr raft.ServerAddress) {
	id, at, _ := strings.Cut(string(to), "@")
	return id, raft.ServerAddress(at)
}

// RequestVote implements raft.Transport.
func (t *Transport) RequestVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	if req.Term == t.campaignTerm.Load() {
		// The leader has not consented, and may have renewed its lease since the pre-vote.
		req = new(*req) // raft shares it among the peers
		req.LeadershipTransfer = false
	}
	t.cfg.Shared.connect(id, addr)
	return retryStale(func() error { return t.NetworkTransport.RequestVote(id, joinTarget(id, addr), req, resp) })
}

// RequestPreVote implements raft.WithPreVote.
func (t *Transport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	if t.stepDown.Load().sitsOut() {
		return errSteppedDown
	}
	t.cfg.Shared.connect(id, addr)
	return retryStale(func() error { return t.NetworkTransport.RequestPreVote(id, joinTarget(id, addr), req, resp) })
}
