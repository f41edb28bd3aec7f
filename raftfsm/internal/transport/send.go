package transport

import (
	"errors"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// AppendEntries implements raft.Transport. It returns once the follower has replied, or raft has
// no more reason to send the request.
func (t *Transport) AppendEntries(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if addr == SelfAddress {
		return t.NetworkTransport.AppendEntries(id, joinTarget(id, addr), req, resp)
	}
	if isHeartbeat(req) {
		t.idleGate.holdHeartbeat(id)
	}
	return t.retry(id, addr, req.Term, func() error {
		if err := t.prepare(id, req); err != nil {
			return err
		}
		began := time.Now()
		err := t.send(id, addr, req, resp)
		if len(req.Entries) > 0 {
			t.followers.resizeBatch(id, req.Term, time.Since(began), err)
		}
		if err != nil {
			return err
		}
		t.cfg.OnReply(string(id))
		return t.acknowledged(id, req, resp)
	})
}

// prepare sizes a request and updates its commit index. It fails if the request must not be sent.
func (t *Transport) prepare(id raft.ServerID, req *raft.AppendEntriesRequest) error {
	if t.DiskStalled() {
		return ErrDiskStalled
	}
	if t.stepDown.Load().ended(req.Term) {
		return errSteppedDown
	}
	r := t.served.Load()
	if r != nil && len(req.Entries) > 0 {
		fillBatch(req, t.cfg.Log, r.LastIndex(), t.Follower(id, req.Term).batchBytes())
	}
	if err := loadStubs(req, t.cfg.Log); err != nil || r == nil {
		return err
	}
	if !isHeartbeat(req) {
		// A request is retried for as long as the follower is down, and a restarted follower takes
		// the first commit index that it receives for the end of its replay.
		req.LeaderCommitIndex = r.CommitIndex()
	}
	for t.leads(req.Term) { // checked after the entries and the commit index were read
		if !takesVote(r, id, req) {
			return nil
		}
		if !t.sleep(minRetryDelay) {
			return net.ErrClosed
		}
	}
	return raft.ErrLeadershipLost
}

// leads reports whether a request of the given term may be sent. Raft's replication goroutines
// outlive its leadership, and would pass on the next leader's entries under the old term.
func (t *Transport) leads(term uint64) bool {
	r := t.served.Load()
	if r == nil {
		return true
	}
	leader, current := r.State() == raft.Leader, r.CurrentTerm()
	return term > current || term == current && leader
}

// takesVote reports whether a request has an uncommitted configuration in which its recipient
// does not vote. Such an entry must wait. If the leader then failed, the recipient could have the
// longest log: it would neither campaign nor vote for the others, who may still need its vote.
func takesVote(r *raft.Raft, id raft.ServerID, req *raft.AppendEntriesRequest) bool {
	for _, e := range req.Entries {
		if e.Type != raft.LogConfiguration || e.Index <= r.CommitIndex() || isVoter(raft.DecodeConfiguration(e.Data), id) {
			continue
		}
		// An entry of an earlier term may be superseded, and committed without this leader knowing.
		if e.Term == req.Term || !isVoter(r.GetConfiguration().Configuration(), id) {
			return true
		}
	}
	return false
}

var errTimeout = errors.New("no reply to AppendEntries in time")

// send makes one attempt, on a shared connection if possible.
func (t *Transport) send(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if !fitsShared(req) {
		return t.sendDirect(id, addr, req, resp)
	}
	type reply struct {
		resp raft.AppendEntriesResponse
		err  error
	}
	replies := make(chan reply, 1)
	t.cfg.Shared.send(id, addr, EncodeRequest(t.cfg.Group, req), isHeartbeat(req), func(resp raft.AppendEntriesResponse, err error) { replies <- reply{resp, err} })
	timeout := time.NewTimer(RPCTimeout)
	defer timeout.Stop()
	select {
	case r := <-replies:
		*resp = r.resp
		return r.err
	case <-timeout.C:
		return errTimeout
	case <-t.cfg.Closed:
		return net.ErrClosed
	}
}

// sendDirect uses a connection of the group. It avoids raft's own encoding, whose
// decoder copies all it has of an entry for every 256 KB that it reads.
func (t *Transport) sendDirect(id raft.ServerID, addr raft.ServerAddress, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	t.followers.sendingLarge(id, req)
	reply, err := t.cfg.CallDirect(id, addr, encodeInParts(t.cfg.Group, req))
	if err == nil {
		*resp, err = DecodeResponse(reply)
	}
	return err
}

// acknowledged records a reply. It first waits until this node's copy of the entries is durable,
// because raft has already counted that copy and may commit them now.
func (t *Transport) acknowledged(id raft.ServerID, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) error {
	if n := len(req.Entries); n > 0 && resp.Success {
		if err := t.cfg.Log.WaitDurable(req.Entries[n-1].Index, t.cfg.Closed); err != nil {
			return err
		}
	}
	if f := t.followers.replied(id, req, resp); f.snapshotLag > 0 && len(req.Entries) > 0 && resp.Success {
		t.retainForCatchUp(id, req.Term, f)
	}
	if n := len(req.Entries); n > 0 && resp.Success && req.Entries[n-1].Term == req.Term {
		t.holdCommit(req.Term)
	}
	return nil
}
