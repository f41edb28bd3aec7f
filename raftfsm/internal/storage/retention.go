package storage

import (
	"io"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// retention keeps the entries that follow a snapshot while it is sent, and while the follower
// fetches them. If they were compacted meanwhile, it would need another snapshot and might never
// catch up.
type retention struct {
	unlimited atomic.Bool // see LimitRetention

	mu     sync.Mutex     // guards all below
	pins   map[string]pin // by the ID of a snapshot or a follower
	newest uint64         // index of the last snapshot that this process has written
}

// pin keeps the log from an index on. The entry at the index is included, because raft needs its term.
type pin struct {
	index   uint64
	readers int
	until   time.Time // when it ends, once there are no readers
}

const (
	retentionGrace       = 10 * time.Second // for the follower to fetch its next entries
	maxRetainedIntervals = 16               // limit on retained entries, in snapshot intervals
)

// pin renews a pin, and adds to its readers.
func (r *retention) pin(id string, index uint64, readers int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.pins == nil {
		r.pins = map[string]pin{}
	}
	r.pins[id] = pin{index, r.pins[id].readers + readers, time.Now().Add(retentionGrace)}
}

func (r *retention) snapshotWritten(index uint64) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.newest = index
}

// limit lowers to, the end of a compaction of a log that ends at last.
func (r *retention) limit(to, last, maxEntries uint64) uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.newest > 0 { // it may be sent later
		to = min(to, r.newest-1)
	}
	r.dropExpired()
	for _, p := range r.pins {
		if last <= p.index+maxEntries || r.unlimited.Load() {
			to = min(to, p.index-1)
		}
	}
	return to
}

func (r *retention) dropExpired() {
	maps.DeleteFunc(r.pins, func(_ string, p pin) bool { return p.readers == 0 && time.Now().After(p.until) })
}

// RetainsLog reports whether a compaction may be held back now, for a reader of a snapshot or a follower.
func (s *SnapshotStore) RetainsLog() bool {
	s.retention.mu.Lock()
	defer s.retention.mu.Unlock()
	s.retention.dropExpired()
	return len(s.retention.pins) > 0
}

// Retain keeps the log from index on for a follower, for retentionGrace.
func (s *SnapshotStore) Retain(follower string, index uint64) { s.retention.pin(follower, index, 0) }

// LimitRetention says whether followers may hold back at most maxRetainedIntervals of the log,
// which is the default.
func (s *SnapshotStore) LimitRetention(limited bool) { s.retention.unlimited.Store(!limited) }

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
	if newest, _ := s.List(); len(newest) > 0 && newest[0].ID == id {
		s.retention.pin(id, newest[0].Index, 0) // Open first reads the whole file
	}
	meta, body, err := s.SnapshotStore.Open(id)
	if err != nil {
		return nil, nil, err
	}
	s.retention.pin(id, meta.Index, 1)
	return meta, retainedSnapshot{body, sync.OnceFunc(func() { s.retention.pin(id, meta.Index, -1) })}, nil
}
