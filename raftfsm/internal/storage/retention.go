package storage

import (
	"io"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// hold keeps in the log what goes with a snapshot that is being sent. A follower
// that is given a snapshot needs the entries after it next. Where the log is cut
// meanwhile, as it is under heavy writing, it would need a newer snapshot, and
// never come to an end.
type retention struct {
	mu      sync.Mutex // guards all below
	index   uint64     // of the oldest snapshot that is being sent, or was lately
	sending int
	until   time.Time // when sending is 0: up to here it still counts
}

const (
	retentionGrace       = 10 * time.Second // for a follower to take the entries behind its snapshot
	maxRetainedIntervals = 16               // snapshots' worth of entries that a hold may keep in the log at most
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

// limit is the last index that may be cut off the beginning of a log which ends
// with last: to, or less; most is how many entries a hold may keep.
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
