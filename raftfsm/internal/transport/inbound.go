package transport

import (
	"time"

	"github.com/hashicorp/raft"
)

// Consumer implements raft.Transport.
func (t *Transport) Consumer() <-chan raft.RPC { return t.inbox }

// SetHeartbeatHandler implements raft.Transport. Raft's concurrent fast path is used only for
// heartbeats that change no state, and never during a vote against a silent leader.
func (t *Transport) SetHeartbeatHandler(handle func(raft.RPC)) {
	guarded := func(rpc raft.RPC) {
		t.voting.Lock()
		defer t.voting.Unlock()
		t.replay.heard.Store(new(time.Now()))
		if !t.changesState(rpc) || !t.handleOnMainLoop(rpc) {
			handle(rpc)
		}
	}
	t.heartbeat.Store(&guarded)
	t.NetworkTransport.SetHeartbeatHandler(guarded)
}

// changesState reports whether a heartbeat would change raft's term or state.
func (t *Transport) changesState(rpc raft.RPC) bool {
	r := t.served.Load()
	beat, ok := rpc.Command.(*raft.AppendEntriesRequest)
	return ok && r != nil && (beat.Term > r.CurrentTerm() || r.State() != raft.Follower)
}

// handleOnMainLoop serializes a heartbeat with raft's other work. On the fast path it could
// raise the term while a leader is appending, giving two different entries the same index and
// term (hashicorp/raft#695). It returns false if a stalled disk blocks the main loop: the fast
// path is then the only way to learn of a new leader.
func (t *Transport) handleOnMainLoop(rpc raft.RPC) bool {
	answers := make(chan raft.RPCResponse, 1)
	own := rpc
	own.RespChan = answers
	for {
		select {
		case t.inbox <- own:
			select {
			case answer := <-answers:
				rpc.RespChan <- answer // buffered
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

// Serve passes inbound requests to r until Config.Closed is closed.
func (t *Transport) Serve(r *raft.Raft) {
	t.served.Store(r)
	for {
		select {
		case <-t.cfg.Closed:
			t.refuseQueued()
			return
		case <-t.replay.resume:
			t.resumeReplay(r)
		case <-t.notice.arrived:
			t.advanceCommit(r)
		case rpc := <-t.elections:
			t.timeoutNow(r, rpc)
		case in := <-t.appends:
			in.done(appendResponse(t.appendEntries(r, in.req)))
		case rpc := <-t.NetworkTransport.Consumer():
			switch req := rpc.Command.(type) {
			case *raft.AppendEntriesRequest:
				if answer, ok := t.appendEntries(r, req); ok {
					rpc.RespChan <- answer // buffered
				}
			case *raft.RequestPreVoteRequest, *raft.RequestVoteRequest:
				t.vote(r, rpc)
			case *raft.InstallSnapshotRequest:
				t.install(r, rpc)
			case *raft.TimeoutNowRequest:
				t.timeoutNow(r, rpc)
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

// call delivers a request and waits for the response, or for shutdown.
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
