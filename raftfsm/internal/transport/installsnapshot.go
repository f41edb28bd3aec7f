package transport

import (
	"io"

	"github.com/hashicorp/raft"
)

// A snapshot that the leader sends replaces the state and, since it may have come to
// that by entries which no other node kept, the log. Two things are put right here
// that raft leaves as they were.
//
// It goes on comparing what the leader sends with the log as it was (raft's issue 697): where
// that was not shorter than the snapshot, it refuses each message, and is sent the same
// snapshot again, for ever. So it is told where its log ends now.
//
// And a request that comes a second time, as one does that waited while this process was
// stopped, would take the state back and remove entries that this node has acknowledged.
// What the node has anyway it does not take (D. Ongaro and J. Ousterhout, "In Search of an
// Understandable Consensus Algorithm", figure 13, rule 6).

// install hands raft a snapshot that the leader sends.
func (t *Transport) install(r *raft.Raft, rpc raft.RPC) {
	req := rpc.Command.(*raft.InstallSnapshotRequest)
	if !t.logEndUnknown() && req.Term >= r.CurrentTerm() && t.hasEntriesOf(r, req) {
		_, err := io.Copy(io.Discard, rpc.Reader) // or the connection is of no further use
		rpc.Respond(&raft.InstallSnapshotResponse{RPCHeader: req.RPCHeader, Term: req.Term, Success: err == nil}, nil)
		return
	}
	answer, ok := t.call(rpc)
	if !ok {
		return
	}
	if resp, is := answer.Response.(*raft.InstallSnapshotResponse); is && resp.Success {
		t.installing = !t.resetLastIndex(req)
	}
	rpc.RespChan <- answer // which has room for it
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

// holds tells whether this node has all that a snapshot of its leader's holds.
func (t *Transport) hasEntriesOf(r *raft.Raft, req *raft.InstallSnapshotRequest) bool {
	if r.AppliedIndex() >= req.LastLogIndex {
		return true
	}
	var l raft.Log
	return t.cfg.Log.GetLog(req.LastLogIndex, &l) == nil && l.Term == req.LastLogTerm
}

// resetLastIndex tells raft that its log, which is empty by now, ends where a snapshot does:
// by the entry that the snapshot ends with, which nobody stores, since what was in it is
// known to the snapshot alone.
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
