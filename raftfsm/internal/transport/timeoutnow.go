package transport

import (
	"errors"
	"strconv"

	"github.com/hashicorp/raft"
)

// A leader that hands over tells another node to have itself elected at once
// (TimeoutNow; Ongaro's dissertation, 3.10), and the others then vote though they hear
// their leader. Raft's message carries no term. One that came late, under another leader,
// would end a lease that this one relies on. So the term stands where the sender's address
// is, which nobody reads, and a node of a newer term does not obey.

// errStaleTransfer answers who led once.
var errStaleTransfer = errors.New("stale leadership transfer: a newer leader has been elected")

// SetTransferTerm records the term in which this node starts a leadership transfer.
func (t *Transport) SetTransferTerm(term uint64) { t.transferTerm.Store(term) }

// TransferTerm returns the last value given to SetTransferTerm.
func (t *Transport) TransferTerm() uint64 { return t.transferTerm.Load() }

// TimeoutNow implements raft.Transport.
func (t *Transport) TimeoutNow(id raft.ServerID, addr raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	req.Addr = strconv.AppendUint(nil, t.transferTerm.Load(), 10)
	return t.NetworkTransport.TimeoutNow(id, joinTarget(id, addr), req, resp)
}

// isStale tells whether another leader may have been elected since the request was made.
func isStale(req *raft.TimeoutNowRequest, term uint64) bool {
	made, err := strconv.ParseUint(string(req.Addr), 10, 64)
	return err == nil && made < term
}
