package transport

import (
	"errors"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

var errAbstains = errors.New("this replica does not vote until it has caught up")

// vote handles a vote or pre-vote request.
//
// A follower may vote once its leader has been silent for the minimum election timeout
// (Ongaro's dissertation, 4.2.3). Raft refuses until its own randomized timer fires, so failover
// would wait for the slowest follower. Such requests are rewritten so that raft considers them.
// Heartbeats wait until raft has answered, because a heartbeat reply extends the leader's lease.
func (t *Transport) vote(r *raft.Raft, rpc raft.RPC) {
	if t.cfg.Abstains != nil && t.cfg.Abstains() {
		rpc.Respond(nil, errAbstains)
		return
	}
	t.voting.Lock()
	leader, silent := t.silentLeader(r)
	if silent {
		defer t.voting.Unlock()
	} else {
		t.voting.Unlock()
	}
	var candidate raft.ServerID
	switch req := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		candidate, req.ID = raft.ServerID(req.ID), anyVoter(r)
		if silent {
			req.Addr = t.EncodePeer("", leader) // bypasses raft's check for a known leader
		}
	case *raft.RequestVoteRequest:
		req.ID = anyVoter(r)
		req.LeadershipTransfer = req.LeadershipTransfer || silent // likewise
	}
	answer, ok := t.call(rpc)
	if !ok {
		return
	}
	if resp, is := answer.Response.(*raft.RequestPreVoteResponse); is && resp.Granted {
		resp.Granted = t.backing.back(resp.Term, candidate, r.State() == raft.Candidate && r.CurrentTerm() == resp.Term)
	}
	rpc.RespChan <- answer // buffered
}

// anyVoter returns an ID to put in place of a candidate's. Raft uses the ID only to refuse
// candidates that do not vote in this node's configuration. That may be out of date, so only
// their logs may count (Ongaro's dissertation, 4.1).
func anyVoter(r *raft.Raft) []byte {
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			return []byte(s.ID)
		}
	}
	return nil
}

func isVoter(c raft.Configuration, id raft.ServerID) bool {
	return slices.ContainsFunc(c.Servers, func(s raft.Server) bool { return s.ID == id && s.Suffrage == raft.Voter })
}

// silentLeader returns the leader, and whether it has crashed or been silent for the heartbeat
// timeout.
func (t *Transport) silentLeader(r *raft.Raft) (leader raft.ServerAddress, silent bool) {
	leader, id := r.LeaderWithID()
	if leader == "" || r.State() != raft.Follower {
		return leader, false
	}
	return leader, time.Since(r.LastContact()) >= t.cfg.HeartbeatTimeout || t.cfg.Crashed != nil && t.cfg.Crashed(string(id))
}
