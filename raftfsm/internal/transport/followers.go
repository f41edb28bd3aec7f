package transport

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

// Follower is what a leader has learned from one node's replies in one term. Raft tracks
// the same but does not expose it.
type Follower struct {
	Match      uint64    // the last entry that it acknowledged
	LastReply  time.Time // zero if there was none
	Installing bool      // a snapshot is being sent to it

	Appends      uint64 // replies to requests with entries
	LargeRequest int    // bytes of an unanswered request on a connection of the group

	snapshotLag     uint64 // entries that it lacked after its snapshot; 0 unless it is fetching them
	batchShift      int    // see batchBytes
	failedSnapshots int    // in a row
}

type followers struct {
	mu   sync.Mutex // guards all below
	term uint64
	byID map[raft.ServerID]Follower
}

// Follower returns a node's progress while this node led the given term.
func (t *Transport) Follower(id raft.ServerID, term uint64) Follower {
	t.followers.mu.Lock()
	defer t.followers.mu.Unlock()
	if term != t.followers.term {
		return Follower{}
	}
	return t.followers.byID[id]
}

// update discards earlier terms, whose uncommitted entries may have been overwritten.
func (fs *followers) update(id raft.ServerID, term uint64, change func(Follower) Follower) (changed Follower) {
	fs.mu.Lock()
	defer fs.mu.Unlock()
	if term > fs.term || fs.byID == nil {
		fs.term, fs.byID = term, map[raft.ServerID]Follower{}
	}
	if _, known := fs.byID[id]; !known { // a term can outlast many members
		maps.DeleteFunc(fs.byID, func(_ raft.ServerID, f Follower) bool {
			return !f.Installing && !f.LastReply.IsZero() && time.Since(f.LastReply) > time.Hour
		})
	}
	if term == fs.term {
		changed = change(fs.byID[id])
		fs.byID[id] = changed
	}
	return changed
}

func (fs *followers) sendingLarge(id raft.ServerID, req *raft.AppendEntriesRequest) {
	fs.update(id, req.Term, func(f Follower) Follower {
		f.LargeRequest = max(f.LargeRequest, storage.DataSize(req.Entries))
		return f
	})
}

func (fs *followers) setSnapshotLag(id raft.ServerID, term, lag uint64) {
	fs.update(id, term, func(f Follower) Follower {
		f.snapshotLag = lag
		return f
	})
}

func (fs *followers) replied(id raft.ServerID, req *raft.AppendEntriesRequest, resp *raft.AppendEntriesResponse) Follower {
	return fs.update(id, req.Term, func(f Follower) Follower {
		f.LastReply = time.Now()
		if len(req.Entries) > 0 {
			f.Appends, f.LargeRequest = f.Appends+1, 0
		}
		if resp.Success {
			f.Match = max(f.Match, req.PrevLogEntry+uint64(len(req.Entries))) // 0 in a heartbeat
		}
		return f
	})
}

func (fs *followers) beginInstall(id raft.ServerID, term uint64) {
	fs.update(id, term, func(f Follower) Follower {
		f.Installing = true
		return f
	})
}

func (fs *followers) endInstall(id raft.ServerID, term uint64, err error) {
	fs.update(id, term, func(f Follower) Follower {
		f.Installing = false
		if f.failedSnapshots++; err == nil {
			f.failedSnapshots = 0
		}
		return f
	})
}

// ReceivingSnapshot reports whether this node is installing a snapshot from the leader.
func (t *Transport) ReceivingSnapshot() bool { return t.receiving.Load() }
