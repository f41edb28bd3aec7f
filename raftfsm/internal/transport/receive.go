package transport

import (
	"errors"
	"net"

	"github.com/hashicorp/raft"
)

// inboundAppend is a request from a shared connection.
type inboundAppend struct {
	req  *raft.AppendEntriesRequest
	done func(raft.AppendEntriesResponse, error)
}

// maxQueuedAppends bounds the requests that wait for a group. A shared connection cannot
// push back on one group, so further ones are refused.
const maxQueuedAppends = 64

var errQueueFull = errors.New("the replica has too many requests queued")

// Receive handles an encoded request from a shared connection, without blocking.
func (t *Transport) Receive(body []byte, respond func([]byte, error)) {
	req, err := DecodeRequest(body)
	if err != nil {
		respond(nil, err)
		return
	}
	done := func(resp raft.AppendEntriesResponse, err error) { respond(encodeResponse(&resp), err) }
	if handle := t.heartbeat.Load(); handle != nil && isHeartbeat(req) {
		go func() {
			answers := make(chan raft.RPCResponse, 1)
			(*handle)(raft.RPC{Command: req, RespChan: answers})
			select {
			case answer := <-answers:
				done(appendResponse(answer, true))
			default: // raft has shut down
				done(appendResponse(raft.RPCResponse{}, false))
			}
		}()
		return
	}
	select {
	case t.appends <- inboundAppend{req, done}:
	default:
		done(raft.AppendEntriesResponse{}, errQueueFull)
	}
	select {
	case <-t.cfg.Closed: // Serve may have returned
		t.refuseQueued()
	default:
	}
}

func (t *Transport) refuseQueued() {
	for {
		select {
		case in := <-t.appends:
			in.done(appendResponse(raft.RPCResponse{}, false))
		default:
			return
		}
	}
}

// appendEntries passes a request to raft and waits for the response.
func (t *Transport) appendEntries(r *raft.Raft, req *raft.AppendEntriesRequest) (answer raft.RPCResponse, ok bool) {
	// A former leader must not acknowledge its own entries while it is still syncing them.
	if t.cfg.Log.Flush(t.cfg.Closed) != nil {
		return answer, false
	}
	t.commitFirst(r, req)
	t.replay.begin(req.LeaderCommitIndex)
	// Raft would also commit local entries beyond those that this request has matched.
	commit := min(max(req.LeaderCommitIndex, t.notice.in(req.Term)), req.PrevLogEntry+uint64(len(req.Entries)))
	t.skipCompacted(r, req)
	return t.callPaced(r, req, commit)
}

func appendResponse(answer raft.RPCResponse, answered bool) (raft.AppendEntriesResponse, error) {
	if !answered {
		return raft.AppendEntriesResponse{}, net.ErrClosed
	}
	if answer.Error != nil {
		return raft.AppendEntriesResponse{}, answer.Error
	}
	return *answer.Response.(*raft.AppendEntriesResponse), nil
}
