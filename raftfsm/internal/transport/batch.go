package transport

import (
	"time"

	"github.com/hashicorp/raft"

	"coordd/raftfsm/internal/storage"
)

// A follower that is behind gets one request per round trip, so requests are bounded by bytes
// and not by a number of entries. The bound shrinks for a follower that cannot take that much
// well within RPCTimeout.
const (
	maxBatchBytes = 4 << 20
	maxBatchShift = 6 // halvings of maxBatchBytes
	slowBatch     = RPCTimeout / 4
	entryOverhead = 128 // memory of an entry besides its data
)

func (f Follower) batchBytes() int { return maxBatchBytes >> f.batchShift }

// resizeBatch takes the outcome of a request with entries.
func (fs *followers) resizeBatch(id raft.ServerID, term uint64, took time.Duration, err error) {
	fs.update(id, term, func(f Follower) Follower {
		switch {
		case err != nil:
			f.batchShift = maxBatchShift
		case took > slowBatch:
			f.batchShift = min(f.batchShift+1, maxBatchShift)
		default:
			f.batchShift = max(f.batchShift-1, 0)
		}
		return f
	})
}

// fillBatch shortens a request to limit bytes, or extends it toward the last index if raft has
// stopped at MaxAppendEntries. The first entry always stays. Raft continues after those sent.
func fillBatch(req *raft.AppendEntriesRequest, log Log, last uint64, limit int) {
	for i, e := range req.Entries {
		if limit -= storage.EntrySize(e) + entryOverhead; limit < 0 && i > 0 {
			req.Entries = req.Entries[:i]
			return
		}
	}
	if len(req.Entries) < MaxAppendEntries {
		return
	}
	for index := req.Entries[len(req.Entries)-1].Index + 1; index <= last; index++ {
		e := new(raft.Log)
		if log.GetLog(index, e) != nil {
			return
		}
		if limit -= len(e.Data) + entryOverhead; limit < 0 {
			return
		}
		req.Entries = append(req.Entries, e)
	}
}

// loadStubs replaces the stubs that raft has put into a request.
func loadStubs(req *raft.AppendEntriesRequest, log Log) error {
	for i, e := range req.Entries {
		whole, err := storage.Load(e, log.GetLog)
		if err != nil {
			return err
		}
		req.Entries[i] = whole
	}
	return nil
}
