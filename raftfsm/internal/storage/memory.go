package storage

import (
	"bytes"
	"fmt"
	"io"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// An ephemeral node uses the same Dir, Log, SnapshotStore and StableDB as any other, on the
// backends in this file. Their paths are empty.

// NewMemoryDir returns a data directory with a new identity and no files.
func NewMemoryDir() *Dir {
	return &Dir{Node: NodeFile{Format: DirFormat, ID: NewID(), Starts: 1}, memoryLogs: new(sync.Map)}
}

// InMemory reports whether d is from NewMemoryDir.
func (d *Dir) InMemory() bool { return d.memoryLogs != nil }

// OpenGroup is Open for a group of this directory.
func (d *Dir) OpenGroup(c Config) (*Log, *SnapshotStore, error) {
	if !d.InMemory() {
		return Open(d.GroupPath(c.Group), c)
	}
	entries, _ := d.memoryLogs.LoadOrStore(c.Group, memoryLog{raft.NewInmemStore()})
	log := newLog(entries.(memoryLog), "", new(watermark), c.Fatal)
	snaps := &SnapshotStore{SnapshotStore: new(memorySnapshots), mark: log.mark, writing: map[string]bool{}}
	log.retention, log.maxRetained = &snaps.retention, maxRetainedIntervals*c.SnapshotEntries
	return log, snaps, nil
}

// OpenStable opens the directory's stable store.
func (d *Dir) OpenStable() (*StableDB, error) {
	if !d.InMemory() {
		return OpenStable(d.Path, d.File().Founded)
	}
	return &StableDB{store: &memoryValues{values: map[string][]byte{}}}, nil
}

type memoryLog struct{ *raft.InmemStore }

func (memoryLog) Close() error { return nil }

// memoryValues implements valueStore.
type memoryValues struct {
	mu     sync.Mutex // guards values
	values map[string][]byte
}

func (m *memoryValues) Get(key []byte) ([]byte, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.values[string(key)], nil
}

func (m *memoryValues) Set(values map[string][]byte) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	maps.Copy(m.values, values)
	return nil
}

func (*memoryValues) Close() error { return nil }

// memorySnapshots is a raft.SnapshotStore that keeps the newest snapshot. Raft's own publishes a
// snapshot before it is written, and even if it is cancelled.
type memorySnapshots struct {
	mu     sync.Mutex // guards newest
	newest *memorySnapshot
}

// memorySnapshot is a raft.SnapshotSink, and immutable once it is closed.
type memorySnapshot struct {
	store  *memorySnapshots
	meta   raft.SnapshotMeta
	chunks [][]byte
	ended  bool
}

func (m *memorySnapshots) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, _ raft.Transport) (raft.SnapshotSink, error) {
	id := fmt.Sprintf("%d-%d-%d", term, index, time.Now().UnixMilli()) // as on disk
	return &memorySnapshot{store: m, meta: raft.SnapshotMeta{Version: v, ID: id, Index: index, Term: term, Configuration: c, ConfigurationIndex: ci}}, nil
}

func (m *memorySnapshots) List() ([]*raft.SnapshotMeta, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.newest == nil {
		return nil, nil
	}
	return []*raft.SnapshotMeta{new(m.newest.meta)}, nil
}

func (m *memorySnapshots) Open(id string) (*raft.SnapshotMeta, io.ReadCloser, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.newest == nil || m.newest.meta.ID != id {
		return nil, nil, fmt.Errorf("snapshot %s has been replaced", id)
	}
	var readers []io.Reader
	for _, chunk := range m.newest.chunks {
		readers = append(readers, bytes.NewReader(chunk))
	}
	return new(m.newest.meta), io.NopCloser(io.MultiReader(readers...)), nil
}

func (s *memorySnapshot) ID() string { return s.meta.ID }

func (s *memorySnapshot) Write(b []byte) (int, error) {
	s.chunks = append(s.chunks, slices.Clone(b))
	s.meta.Size += int64(len(b))
	return len(b), nil
}

func (s *memorySnapshot) Cancel() error {
	s.ended = true
	return nil
}

func (s *memorySnapshot) Close() error {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	if old := s.store.newest; !s.ended && (old == nil || old.meta.Index <= s.meta.Index) {
		s.store.newest = s
	}
	s.ended = true
	return nil
}
