package transport

import (
	"errors"
	"net"
	"strconv"

	"github.com/hashicorp/raft"
)

// TimeoutNow starts an election in which nodes vote even though they have a leader (Ongaro's
// dissertation, 3.10). Raft's request has no term, so a delayed one could break a later
// leader's lease. The term therefore travels in the unused sender address, and stale requests
// are rejected.

// errStaleTransfer is the reply to a former leader.
var errStaleTransfer = errors.New("stale leadership transfer: a newer leader has been elected")

// TransferTerm returns the last term in which this node has sent TimeoutNow.
func (t *Transport) TransferTerm() uint64 { return t.transferTerm.Load() }

// StartElection makes a node campaign at once, unless it has passed the given term. The node
// may be this one, at SelfAddress.
func (t *Transport) StartElection(id raft.ServerID, addr raft.ServerAddress, term uint64) error {
	t.transferTerm.Store(term)
	req := &raft.TimeoutNowRequest{RPCHeader: t.header()}
	req.Addr = strconv.AppendUint(nil, term, 10)
	if addr == SelfAddress {
		return t.timeoutSelf(req)
	}
	return retryStale(func() error { return t.TimeoutNow(id, joinTarget(id, addr), req, &raft.TimeoutNowResponse{}) })
}

// timeoutSelf avoids a connection, for which raft allocates 512 KB.
func (t *Transport) timeoutSelf(req *raft.TimeoutNowRequest) error {
	answers := make(chan raft.RPCResponse, 1)
	for requests := t.elections; ; requests = nil {
		select {
		case requests <- raft.RPC{Command: req, RespChan: answers}:
		case answer := <-answers:
			return answer.Error
		case <-t.cfg.Closed:
			return net.ErrClosed
		}
	}
}

func (t *Transport) timeoutNow(r *raft.Raft, rpc raft.RPC) {
	if isStale(rpc.Command.(*raft.TimeoutNowRequest), r.CurrentTerm()) {
		rpc.Respond(nil, errStaleTransfer)
	} else {
		t.toldTerm.Store(r.CurrentTerm())
		t.deliver(rpc)
	}
}

// ElectionCause says why raft has just become a candidate, or "" if it has not heard of a leader since its start.
func (t *Transport) ElectionCause(r *raft.Raft) string {
	switch term := r.CurrentTerm(); {
	case r.LastContact().IsZero():
		return ""
	case t.campaignTerm.Load() == term+1:
		return "the leader's process has ended"
	case t.toldTerm.Load() == term:
		return "the leader is handing over"
	}
	return "no heartbeat from a leader"
}

func (t *Transport) header() raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(t.cfg.ID), Addr: []byte(t.cfg.Addr)}
}

// isStale reports whether the request was made before term.
func isStale(req *raft.TimeoutNowRequest, term uint64) bool {
	made, err := strconv.ParseUint(string(req.Addr), 10, 64)
	return err == nil && made < term
}
