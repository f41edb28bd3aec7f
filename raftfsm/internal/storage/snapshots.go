package storage

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// snapshotsKept is how many snapshots of a group stay on disk.
const snapshotsKept = 2

// SnapshotStore keeps a group's snapshots in files of raft's. It adds what raft's
// own store lets happen: that a snapshot which could not be written to the end
// stays behind and takes the room of the next one, and that raft goes back to an
// older snapshot in silence when the newest cannot be read.
type SnapshotStore struct {
	*raft.FileSnapshotStore
	quiet     *raft.FileSnapshotStore // the same, for a look that need not be logged
	dir       string                  // of the group
	mark      *watermark
	retention retention
	order     snapshotOrder

	mu      sync.Mutex           // guards all below, and is held while a snapshot begins
	writing map[string]bool      // ids of snapshots that are being written
	newest  []*raft.SnapshotMeta // what List has found; nil: it has to look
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
	return &SnapshotStore{FileSnapshotStore: files, quiet: quiet, dir: dir, mark: mark, writing: map[string]bool{}}, nil
}

// InspectSnapshots opens a group's snapshots for reading, without its log.
func InspectSnapshots(dir string) (*SnapshotStore, error) {
	return openSnapshots(dir, nil, hclog.NewNullLogger())
}

// TakeLocal runs take, which must have raft take a snapshot and wait for it, in order
// with snapshots that arrive from the leader.
func (s *SnapshotStore) TakeLocal(take func() error) error { return s.order.takeLocal(take) }

// List implements raft.SnapshotStore: the newest snapshot alone. verify has
// found it whole; if the state machine refuses it, an older one is no answer. The
// disk is asked only when a snapshot has been written since.
func (s *SnapshotStore) List() ([]*raft.SnapshotMeta, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.newest == nil {
		all, err := s.FileSnapshotStore.List()
		if err != nil {
			return nil, err
		}
		s.newest = all[:min(len(all), 1)]
	}
	return s.newest, nil
}

// Create implements raft.SnapshotStore.
func (s *SnapshotStore) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, t raft.Transport) (raft.SnapshotSink, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sink, err := s.FileSnapshotStore.Create(v, index, term, c, ci, t)
	if err != nil {
		return nil, errors.Join(ExplainDiskFull(s.dir, err), s.removeAbandoned())
	}
	s.writing[sink.ID()] = true
	return &snapshotSink{SnapshotSink: sink, store: s, index: index}, nil
}

// sweep removes what nobody writes any more; it needs s.mu.
func (s *SnapshotStore) removeAbandoned() (err error) {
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
}

// Close implements raft.SnapshotSink: the snapshot is whole and on disk, or gone.
func (s *snapshotSink) Close() error {
	err := s.store.order.commit(s.index, s.local, s.finish)
	if errors.Is(err, errSuperseded) {
		return errors.Join(err, s.Cancel())
	}
	return err
}

func (s *snapshotSink) finish() error {
	err := s.SnapshotSink.Close()
	if err == nil {
		// Raft's own syncs the files, and the folder that the snapshot lies in, but not
		// the names of the files, which POSIX asks for. This does.
		err = writeMetaChecksum(filepath.Join(s.store.dir, "snapshots", s.ID()))
	}
	if err == nil {
		err = s.store.mark.snapshot(s.index)
	}
	return errors.Join(ExplainDiskFull(s.store.dir, err), s.end())
}

// Cancel implements raft.SnapshotSink. Raft's own leaves a snapshot behind that it
// cannot write to the end, as on a full disk.
func (s *snapshotSink) Cancel() error { return errors.Join(s.SnapshotSink.Cancel(), s.end()) }

func (s *snapshotSink) end() error {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	delete(s.store.writing, s.ID())
	s.store.newest = nil
	return s.store.removeAbandoned()
}
