package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// snapshotsKept is how many snapshots of a group stay on disk.
const snapshotsKept = 2

// SnapshotStore wraps raft.FileSnapshotStore, which leaves failed snapshots on disk and
// silently falls back to an older snapshot when the newest is unreadable.
type SnapshotStore struct {
	raft.SnapshotStore
	quiet      *raft.FileSnapshotStore // the same files, without logging
	dir        string                  // of the group; "" in memory
	readOnly   bool                    // it is from InspectSnapshots, and has no raft.SnapshotStore
	log        location
	mark       *watermark
	retention  retention
	order      snapshotOrder
	unfinished atomic.Int64 // bytes of the snapshots that are being written

	mu      sync.Mutex           // guards all below, and is held while a snapshot begins
	writing map[string]bool      // ids of snapshots that are being written
	newest  []*raft.SnapshotMeta // List's cache; nil when invalid
}

// openSnapshots opens a group's snapshots.
func openSnapshots(dir string, mark *watermark, logger hclog.Logger) (*SnapshotStore, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, logger)
	if err != nil {
		return nil, fmt.Errorf("the snapshots in %s cannot be written: %w", dir, ExplainDiskFull(filepath.Join(dir, "snapshots"), err))
	}
	quiet, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	return &SnapshotStore{SnapshotStore: files, quiet: quiet, dir: dir, mark: mark, writing: map[string]bool{}}, nil
}

// TakeLocal runs take, which must have raft take a snapshot and wait for it, in order
// with snapshots that arrive from the leader.
func (s *SnapshotStore) TakeLocal(take func() error) error { return s.order.takeLocal(take) }

// List implements raft.SnapshotStore. It returns only the newest snapshot, so that raft cannot
// fall back to an older one.
func (s *SnapshotStore) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest == nil {
		all, err := s.SnapshotStore.List()
		if err != nil {
			return nil, err
		}
		newest := append([]*raft.SnapshotMeta{}, all[:min(len(all), 1)]...) // an empty list is cached too
		// Raft skips a snapshot that it cannot open, as for lack of a descriptor. That must not last.
		if found, err := s.Scan(); err != nil || len(found) > 0 && (len(all) == 0 || found[0].ID != all[0].ID) {
			return newest, err
		}
		s.newest = newest
	}
	return s.newest, nil
}

// Create implements raft.SnapshotStore.
func (s *SnapshotStore) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if err := s.checkLocation(); err != nil {
		return nil, err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	sink, err := s.SnapshotStore.Create(v, index, term, c, ci, t)
	if err != nil {
		return nil, errors.Join(ExplainDiskFull(s.dir, err), s.removeAbandoned())
	}
	s.writing[sink.ID()] = true
	return &snapshotSink{SnapshotSink: sink, store: s, index: index}, nil
}

// checkLocation refuses a snapshot beside another log, and one for which a log that has moved would be
// truncated. A deleted log has nothing to lose, and its node may need a snapshot to hand the group over.
func (s *SnapshotStore) checkLocation() error {
	if s.mark.isDeleted() && !Exists(s.log.path) {
		return nil
	}
	return s.log.check()
}

// SpaceNeeded estimates the bytes that the next snapshot has yet to write, given the bytes of
// log since the last one.
func (s *SnapshotStore) SpaceNeeded(logBytes int64) int64 {
	if newest, _ := s.List(); len(newest) > 0 {
		logBytes += newest[0].Size
	}
	return max(0, logBytes-s.unfinished.Load())
}

// Unfinished returns the bytes so far of the snapshots that are being written.
func (s *SnapshotStore) Unfinished() int64 { return s.unfinished.Load() }

// DropOlder deletes all snapshots but the newest, unless one is being written. One that it
// fails to delete goes with a later snapshot.
func (s *SnapshotStore) DropOlder() {
	if s.dir == "" || s.log.check() != nil {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	all, err := s.quiet.List()
	if err != nil || len(all) < 2 || len(s.writing) > 0 {
		return
	}
	for _, old := range all[1:] {
		path := filepath.Join(s.dir, "snapshots", old.ID)
		_ = os.Rename(path, path+".tmp") // so that a crash leaves no partial snapshot
	}
	_ = s.removeAbandoned()
}

// removeAbandoned deletes temporary snapshots that have no writer. The caller holds s.mu.
func (s *SnapshotStore) removeAbandoned() (err error) {
	if s.dir == "" {
		return nil
	}
	unfinished, _ := filepath.Glob(filepath.Join(s.dir, "snapshots", "*.tmp"))
	for _, path := range unfinished {
		if !s.writing[strings.TrimSuffix(filepath.Base(path), ".tmp")] {
			err = errors.Join(err, os.RemoveAll(path))
		}
	}
	return err
}

// snapshotSink is a snapshot that is being written.
type snapshotSink struct {
	raft.SnapshotSink
	store *SnapshotStore
	index uint64
	local bool // written by this node's state machine, not received from the leader
	size  int64
}

// Write implements io.Writer. It fails before the snapshot takes the last space from the log.
func (s *snapshotSink) Write(b []byte) (int, error) {
	const checkEvery = 1 << 20
	size := int64(len(b))
	if (s.size+size)/checkEvery > s.size/checkEvery {
		if free, total := DiskSpace(s.store.dir); total > 0 && free-size < logSpace {
			return 0, fmt.Errorf("the snapshot does not fit beside the log: %w", unix.ENOSPC)
		}
	}
	s.size += size
	s.store.unfinished.Add(size)
	return s.SnapshotSink.Write(b)
}

// Close implements raft.SnapshotSink. It makes the snapshot durable or discards it.
func (s *snapshotSink) Close() error {
	err := s.store.order.commit(s.index, s.local, s.finish)
	if errors.Is(err, errSuperseded) {
		return errors.Join(err, s.Cancel())
	}
	return err
}

func (s *snapshotSink) finish() error {
	err := s.SnapshotSink.Close()
	if err == nil && s.store.dir != "" {
		// This also syncs the snapshot's own directory, which raft omits.
		err = writeMetaChecksum(filepath.Join(s.store.dir, "snapshots", s.ID()))
	}
	if err == nil {
		s.store.retention.snapshotWritten(s.index)
		err = s.store.mark.snapshot(s.index)
	}
	return errors.Join(ExplainDiskFull(s.store.dir, err), s.end())
}

// Cancel implements raft.SnapshotSink. It also cleans up when raft cannot, as on a full disk.
func (s *snapshotSink) Cancel() error { return errors.Join(s.SnapshotSink.Cancel(), s.end()) }

func (s *snapshotSink) end() error {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	delete(s.store.writing, s.ID())
	s.store.newest = nil
	s.store.unfinished.Add(-s.size)
	s.size = 0
	return s.store.removeAbandoned()
}
