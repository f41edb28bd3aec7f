package transport

import (
	"errors"
	"strconv"

	"github.com/hashicorp/raft"
)

// TimeoutNow starts an election in which nodes vote even though they have a leader (Ongaro's
// dissertation, 3.10). Raft's request has no term, so a delayed one could break a later
// leader's lease. The term therefore travels in the unused sender address, and stale requests
// are rejected.

// errStaleTransfer is the reply to a former leader.
var errStaleTransfer = errors.New("stale leadership transfer: a newer leader has been elected")

// SetTransferTerm records the term in which this node starts a leadership transfer.
func (t *Transport) SetTransferTerm(term uint64) { t.transferTerm.Store(term) }

// TransferTerm returns the last value given to SetTransferTerm.
func (t *Transport) TransferTerm() uint64 { return t.transferTerm.Load() }

// TimeoutNow implements raft.Transport.
func (t *Transport) TimeoutNow(id raft.ServerID, addr raft.ServerAddress, req *raft.TimeoutNowRequest, resp *raft.TimeoutNowResponse) error {
	req.Addr = strconv.AppendUint(nil, t.transferTerm.Load(), 10)
	return retryStale(func() error { return t.NetworkTransport.TimeoutNow(id, joinTarget(id, addr), req, resp) })
}

// isStale reports whether the request was made before term.
func isStale(req *raft.TimeoutNowRequest, term uint64) bool {
	made, err := strconv.ParseUint(string(req.Addr), 10, 64)
	return err == nil && made < term
}
