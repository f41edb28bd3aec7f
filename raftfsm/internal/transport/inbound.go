package transport

import (
	"time"

	"github.com/hashicorp/raft"
)

// A follower that has heard nothing from its leader for the time after which it
// would stand for election itself may vote for another (D. Ongaro, "Consensus:
// Bridging Theory and Practice", 4.2.3). Raft's own refuses until the follower's
// own timer has run out too, which is up to twice as late: so a lost leader was
// replaced when the slowest of the others had noticed, and not the fastest. Here
// such a request says what raft accepts from any candidate. That a leader which is
// heard is not deposed, and all that leases rely on, stays as it was.

// Consumer implements raft.Transport.
func (t *Transport) Consumer() <-chan raft.RPC { return t.inbox }

// SetHeartbeatHandler implements raft.Transport. Raft takes heartbeats beside its
// other work, but here not between the look at a leader's silence and the vote, and
// only where they are signs of life and no more.
func (t *Transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(func(rpc raft.RPC) {
		t.voting.RLock()
		defer t.voting.RUnlock()
		if !t.changesState(rpc) || !t.handleOnMainLoop(rpc) {
			handle(rpc)
		}
	})
}

// changesState tells whether a heartbeat changes raft's term or state.
func (t *Transport) changesState(rpc raft.RPC) bool {
	r := t.served.Load()
	beat, ok := rpc.Command.(*raft.AppendEntriesRequest)
	return ok && r != nil && (beat.Term > r.CurrentTerm() || r.State() != raft.Follower)
}

// handleOnMainLoop has raft take a heartbeat between its other work. Beside it, the term would
// change under a leader that is about to store an entry, and this would go to the log as
// one of the newer term: the new leader has another in its place, and no node could tell
// the two apart (raft's issue 695). It is false when a disk that hangs holds up the other
// work: then a heartbeat is all that tells a leader that there is a new one.
func (t *Transport) handleOnMainLoop(rpc raft.RPC) bool {
	answers := make(chan raft.RPCResponse, 1)
	own := rpc
	own.RespChan = answers
	for {
		select {
		case t.inbox <- own:
			select {
			case answer := <-answers:
				rpc.RespChan <- answer // which has room for it
			case <-t.cfg.Closed:
			}
			return true
		case <-t.cfg.Closed:
			return true
		case <-time.After(t.cfg.HeartbeatTimeout / 2):
			if t.DiskStalled() {
				return false
			}
		}
	}
}

// relay hands raft what others ask of it, until the group ends.
func (t *Transport) Serve(r *raft.Raft) {
	t.served.Store(r)
	for {
		select {
		case <-t.cfg.Closed:
			return
		case rpc := <-t.NetworkTransport.Consumer():
			switch req := rpc.Command.(type) {
			case *raft.AppendEntriesRequest:
				// It vouches for what it was compared with, and raft would commit whatever
				// this node has behind that.
				req.LeaderCommitIndex = min(req.LeaderCommitIndex, req.PrevLogEntry+uint64(len(req.Entries)))
				t.skipCompacted(r, req)
				t.deliver(rpc)
			case *raft.RequestPreVoteRequest, *raft.RequestVoteRequest:
				t.vote(r, rpc)
			case *raft.InstallSnapshotRequest:
				t.install(r, rpc)
			case *raft.TimeoutNowRequest:
				if isStale(req, r.CurrentTerm()) {
					rpc.Respond(nil, errStaleTransfer)
				} else {
					t.deliver(rpc)
				}
			default:
				t.deliver(rpc)
			}
		}
	}
}

func (t *Transport) deliver(rpc raft.RPC) {
	select {
	case <-t.cfg.Closed:
	case t.inbox <- rpc:
	}
}

// vote passes on a request for a vote. If the leader is silent, raft answers it before
// it hears of the leader again: what a leader was told by a heartbeat it builds its
// lease on.
func (t *Transport) vote(r *raft.Raft, rpc raft.RPC) {
	t.voting.Lock()
	leader, silent := t.silentLeader(r)
	if !silent {
		t.voting.Unlock()
		t.deliver(rpc)
		return
	}
	defer t.voting.Unlock()
	switch req := rpc.Command.(type) {
	case *raft.RequestPreVoteRequest:
		req.Addr = t.EncodePeer("", leader) // which is only looked at for this
	case *raft.RequestVoteRequest:
		req.LeadershipTransfer = true // the same
	}
	if answer, ok := t.call(rpc); ok {
		rpc.RespChan <- answer // which has room for it
	}
}

// ask passes on a request and waits for the answer, until the group ends.
func (t *Transport) call(rpc raft.RPC) (answer raft.RPCResponse, ok bool) {
	answers := make(chan raft.RPCResponse, 1)
	rpc.RespChan = answers
	t.deliver(rpc)
	select {
	case <-t.cfg.Closed:
		return answer, false
	case answer = <-answers:
		return answer, true
	}
}

// silentLeader is the leader that this node follows and has not heard of for too long.
func (t *Transport) silentLeader(r *raft.Raft) (leader raft.ServerAddress, silent bool) {
	leader, _ = r.LeaderWithID()
	return leader, leader != "" && r.State() == raft.Follower && time.Since(r.LastContact()) >= t.cfg.HeartbeatTimeout
}
