package transport

import (
	"strconv"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// Raft's main loop blocks while 128 batches of entries wait for the state machine. A node that
// replays a long log could then neither vote nor acknowledge entries, and a group that needs it
// for its majority would stand still. So until the replay is over, raft is told of commits in
// portions that fit into that queue. Afterwards the blocking is wanted, as backpressure.

const (
	maxQueuedBatches = 64
	replayPoll       = 2 * time.Millisecond
)

// replay is the progress of a node since its start.
type replay struct {
	target  atomic.Uint64             // the first commit index that a leader has sent; 0 before
	allowed atomic.Uint64             // see AllowCommits
	heard   atomic.Pointer[time.Time] // when the last request came; set before rest is

	// Used by Serve's goroutine only.
	done   bool
	rest   *raft.AppendEntriesRequest // an empty request with the commit index that raft has yet to get
	resume <-chan time.Time           // nil unless rest is set
}

// begin is called for each request other than a heartbeat.
func (p *replay) begin(leaderCommit uint64) {
	p.target.CompareAndSwap(0, leaderCommit)
	if !p.done {
		p.heard.Store(new(time.Now()))
	}
}

// Replaying reports whether the state machine lacks entries that were committed before this node
// started.
func (t *Transport) Replaying() bool { return t.cfg.Applied() < t.replay.target.Load() }

// Replayed reports whether a leader has sent a commit index, and the state machine has reached it.
func (t *Transport) Replayed() bool { return t.replay.target.Load() > 0 && !t.Replaying() }

// callPaced passes a request to raft, with as much of the commit index as raft can take.
func (t *Transport) callPaced(r *raft.Raft, req *raft.AppendEntriesRequest, commit uint64) (answer raft.RPCResponse, ok bool) {
	p := &t.replay
	req.LeaderCommitIndex = commit
	if p.done {
		return t.call(raft.RPC{Command: req})
	}
	queued, _ := strconv.Atoi(r.Stats()["fsm_pending"])
	req.LeaderCommitIndex = min(commit, r.AppliedIndex()+uint64(max(maxQueuedBatches-queued, 0)*MaxAppendEntries))
	answer, ok = t.call(raft.RPC{Command: req})
	switch resp, _ := answer.Response.(*raft.AppendEntriesResponse); {
	case resp == nil || !resp.Success:
	case req.LeaderCommitIndex < commit:
		p.rest = &raft.AppendEntriesRequest{RPCHeader: req.RPCHeader, Term: req.Term, LeaderCommitIndex: commit}
		p.resume = time.After(replayPoll)
	default:
		p.done = commit > 0 && !t.Replaying()
	}
	return answer, ok
}

// resumeReplay gives raft the next portion without waiting for the leader's next request. Raft
// takes that for contact with the leader, so it ends when the leader's requests do.
func (t *Transport) resumeReplay(r *raft.Raft) {
	p := &t.replay
	req := p.rest
	p.rest, p.resume = nil, nil
	if _, silent := t.silentLeader(r); !silent && r.State() == raft.Follower && time.Since(*p.heard.Load()) < t.cfg.HeartbeatTimeout {
		t.callPaced(r, req, req.LeaderCommitIndex)
	}
}

// Backlogged reports whether raft's main loop would block if the whole log were committed.
func (t *Transport) Backlogged() bool {
	r := t.served.Load()
	return r != nil && r.LastIndex() > r.AppliedIndex()+maxQueuedBatches*MaxAppendEntries
}

// AllowCommits must be called in each term that this node leads. A leader's commits cannot be
// portioned, so until then a Backlogged one commits nothing and remains able to hand over.
func (t *Transport) AllowCommits(term uint64) { t.replay.allowed.Store(term) }

// holdCommit delays a reply that would let raft commit.
func (t *Transport) holdCommit(term uint64) {
	for t.replay.allowed.Load() < term && t.Backlogged() && t.leads(term) && t.sleep(replayPoll) {
	}
}
