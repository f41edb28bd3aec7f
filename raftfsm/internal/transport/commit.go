package transport

import (
	"sync"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
)

// commitNotice is the highest commit index that this node has learned outside AppendEntries. It may
// arrive before its entry, so it is kept.
type commitNotice struct {
	arrived wait.Signal

	mu          sync.Mutex // guards all below
	term, index uint64
}

// in returns the index if the leader of term has sent it, and otherwise 0.
func (n *commitNotice) in(term uint64) uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.term != term {
		return 0
	}
	return n.index
}

// NoteCommit tells a follower that the leader of term has committed an entry of that term. Raft would
// otherwise learn of it up to CommitTimeout later. It does not wait.
func (t *Transport) NoteCommit(term, index uint64) {
	if r := t.served.Load(); r != nil && r.CommitIndex() >= index {
		return
	}
	n := &t.notice
	n.mu.Lock()
	defer n.mu.Unlock()
	if term > n.term || term == n.term && index > n.index {
		n.term, n.index = term, index
	}
	n.arrived.Notify()
}

// advanceCommit passes raft the empty AppendEntries that the leader could have sent. It covers the
// entries that are here, and appendEntries covers those that come later.
func (t *Transport) advanceCommit(r *raft.Raft) {
	term := r.CurrentTerm()
	addr, id := r.LeaderWithID()
	commit := t.notice.in(term)
	last := min(commit, r.LastIndex())
	if id == "" || id == t.cfg.ID || r.CommitIndex() >= last {
		return
	}
	t.appendEntries(r, &raft.AppendEntriesRequest{ // raft refuses it if the log differs
		RPCHeader: raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: t.EncodePeer(id, addr)},
		Term:      term, PrevLogEntry: last, PrevLogTerm: term, LeaderCommitIndex: commit,
	})
}

// commitFirst passes raft the commit index of a request before its entries. Raft would sync those first, so
// under a stream of entries each read at a follower would wait for a sync.
func (t *Transport) commitFirst(r *raft.Raft, req *raft.AppendEntriesRequest) {
	extendsLog := len(req.Entries) > 0 && req.PrevLogEntry == r.LastIndex() && req.PrevLogTerm == req.Term
	if extendsLog && min(req.LeaderCommitIndex, req.PrevLogEntry) > r.CommitIndex() {
		empty := *req
		empty.Entries = nil
		t.appendEntries(r, &empty)
	}
}
