package storage

import (
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// retention keeps the entries that follow a snapshot while it is sent. If they were compacted
// meanwhile, as happens under heavy writes, the follower would need another snapshot and might
// never catch up.
type retention struct {
	mu      sync.Mutex // guards all below
	index   uint64     // of the oldest snapshot in transfer or recently sent
	sending int
	until   time.Time // end of the grace period after the last transfer
}

const (
	retentionGrace       = 10 * time.Second // for the follower to fetch the entries after its snapshot
	maxRetainedIntervals = 16               // limit on retained entries, in snapshot intervals
)

func (r *retention) begin(index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.sending == 0 && time.Now().After(r.until) || index < r.index {
		r.index = index
	}
	r.sending++
}

func (r *retention) end() {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.sending--
	r.until = time.Now().Add(retentionGrace)
}

// limit lowers to, the end of a compaction, unless that would retain more than maxEntries of a
// log that ends at last.
func (r *retention) limit(to, last, maxEntries uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	held := r.sending > 0 || time.Now().Before(r.until)
	if !held || last > r.index+maxEntries {
		return to
	}
	return min(to, r.index-1) // raft asks for the term of the entry at index, too
}

// retainedSnapshot is a snapshot that is being read.
type retainedSnapshot struct {
	io.ReadCloser
	end func()
}

// Close implements io.Closer.
func (s retainedSnapshot) Close() error {
	s.end()
	return s.ReadCloser.Close()
}

// Open implements raft.SnapshotStore. Until the snapshot is closed, and for some
// time after, the log keeps what follows it.
func (s *SnapshotStore) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	meta, body, err := s.FileSnapshotStore.Open(id)
	if err != nil {
		return nil, nil, err
	}
	s.retention.begin(meta.Index)
	return meta, retainedSnapshot{body, sync.OnceFunc(s.retention.end)}, nil
}
