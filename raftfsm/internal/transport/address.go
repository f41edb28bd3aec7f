package transport

import (
	"io"
	"strings"

	"github.com/hashicorp/raft"
)

// Raft dials addresses, and takes whoever answers for the node that its configuration
// has there. A lost node is replaced by a new one at the same address while
// configurations still have the old one as a voter: then the new one, which knows
// nothing, would vote in its name for a leader that lacks what the old one has helped
// to acknowledge. So here a connection is to a node at an address, and any other
// node refuses it (accept, node.go).
//
// The same is true of questions that count as one node's word, as those for terms do
// (confirm.go). There it also keeps out who can lead connections astray, though he has
// no proof: a leader that has been deposed must not be made to ask itself.

// addressee is what raft's transport takes for an address, and hands to Dial.
func joinTarget(id raft.ServerID, addr raft.ServerAddress) raft.ServerAddress {
	return raft.ServerAddress(id) + "@" + addr
}

// splitTarget takes an addressee apart; ids are hexadecimal.
func splitTarget(to raft.ServerAddress) (id string, addr raft.ServerAddress) {
	id, at, _ := strings.Cut(string(to), "@")
	return id, raft.ServerAddress(at)
}

// RequestVote implements raft.Transport.
func (t *Transport) RequestVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestVoteRequest, resp *raft.RequestVoteResponse) error {
	return t.NetworkTransport.RequestVote(id, joinTarget(id, addr), req, resp)
}

// RequestPreVote implements raft.WithPreVote.
func (t *Transport) RequestPreVote(id raft.ServerID, addr raft.ServerAddress, req *raft.RequestPreVoteRequest, resp *raft.RequestPreVoteResponse) error {
	return t.NetworkTransport.RequestPreVote(id, joinTarget(id, addr), req, resp)
}

// InstallSnapshot implements raft.Transport.
func (t *Transport) InstallSnapshot(id raft.ServerID, addr raft.ServerAddress, req *raft.InstallSnapshotRequest, resp *raft.InstallSnapshotResponse, data io.Reader) error {
	return t.NetworkTransport.InstallSnapshot(id, joinTarget(id, addr), req, resp, data)
}
