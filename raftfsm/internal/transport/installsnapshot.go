package transport

import (
	"io"

	"github.com/hashicorp/raft"
)

// An installed snapshot replaces the state and the log. Raft has two faults here.
//
// It keeps its cached last log entry (hashicorp/raft#697). If the old log was at least as long
// as the snapshot, it rejects every AppendEntries and receives the snapshot forever.
//
// It also installs a delayed duplicate, which rolls back the state and deletes acknowledged
// entries. Such a snapshot must be ignored (Raft paper, figure 13, rule 6).

// install handles an InstallSnapshot request.
func (t *Transport) install(r *raft.Raft, rpc raft.RPC) {
	req := rpc.Command.(*raft.InstallSnapshotRequest)
	if !t.logEndUnknown() && req.Term >= r.CurrentTerm() && t.hasEntriesOf(r, req) {
		_, err := io.Copy(io.Discard, rpc.Reader) // keeps the connection usable
		rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: req.RPCHeader, Term: req.Term, Success: err == nil}, nil)
		return
	}
	t.receiving.Store(true)
	defer t.receiving.Store(false)
	answer, ok := t.call(rpc)
	if !ok {
		return
	}
	if resp, is := answer.Response.(*raft.InstallSnapshotResponse); is && resp.Success {
		t.installing = !t.resetLastIndex(req)
	}
	rpc.RespChan <- answer // buffered
}

// logEndUnknown reports whether raft may still count on the log that a snapshot replaced.
// Only another install corrects that. Once raft has stored an entry it knows the end.
func (t *Transport) logEndUnknown() bool {
	if t.installing {
		last, err := t.cfg.Log.LastIndex()
		t.installing = err != nil || last == 0
	}
	return t.installing
}

// skipCompacted rewrites a request that starts before the first entry of the local log,
// as a retry does when the reply to the first entries after a snapshot was lost. Raft
// looks for the previous entry in the log alone and would reject the request forever.
// Applied entries are committed and so match those of any leader whose term raft accepts:
// they need neither the check nor storing. TestEachLostReply covers this.
func (t *Transport) skipCompacted(r *raft.Raft, req *raft.AppendEntriesRequest) {
	applied := r.AppliedIndex()
	if req.PrevLogEntry > applied || req.PrevLogEntry == r.LastIndex() || t.logEndUnknown() {
		return
	}
	if first, err := t.cfg.Log.FirstIndex(); err != nil || first != 0 && first <= req.PrevLogEntry {
		return
	}
	req.Entries = req.Entries[min(applied-req.PrevLogEntry, uint64(len(req.Entries))):]
	req.PrevLogEntry, req.PrevLogTerm = 0, 0 // raft checks nothing at index 0
}

// hasEntriesOf reports whether this node already has everything in the snapshot.
func (t *Transport) hasEntriesOf(r *raft.Raft, req *raft.InstallSnapshotRequest) bool {
	if r.AppliedIndex() >= req.LastLogIndex {
		return true
	}
	var l raft.Log
	return t.cfg.Log.GetLog(req.LastLogIndex, &l) == nil && l.Term == req.LastLogTerm && t.cfg.Log.Flush(t.cfg.Closed) == nil
}

// resetLastIndex sets raft's cached last entry to the snapshot's, by appending a placeholder
// that the log does not store.
func (t *Transport) resetLastIndex(req *raft.InstallSnapshotRequest) bool {
	t.cfg.Log.SetPlaceholder(req.LastLogIndex)
	defer t.cfg.Log.SetPlaceholder(0)
	answer, _ := t.call(raft.RPC{Command: &raft.AppendEntriesRequest{
		RPCHeader: req.RPCHeader, Term: req.Term,
		Entries: []*raft.Log{{Index: req.LastLogIndex, Term: req.LastLogTerm, Type: raft.LogNoop}},
	}})
	resp, is := answer.Response.(*raft.AppendEntriesResponse)
	return is && resp.Success
}
