package raftfsm

import (
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

// snapshotsKept is how many snapshots of a group stay on disk.
const snapshotsKept = 2

// snapshotStore keeps a group's snapshots in files of raft's. It adds what raft's
// own store lets happen: that a snapshot which could not be written to the end
// stays behind and takes the room of the next one, and that raft goes back to an
// older snapshot in silence when the newest cannot be read.
type snapshotStore struct {
	*raft.FileSnapshotStore
	quiet *raft.FileSnapshotStore // the same, for a look that need not be logged
	dir   string                  // of the group
	mark  *watermark
	hold  hold
	order snapshotOrder

	mu      sync.Mutex           // guards all below, and is held while a snapshot begins
	writing map[string]bool      // ids of snapshots that are being written
	newest  []*raft.SnapshotMeta // what List has found; nil: it has to look
}

// openSnapshots opens a group's snapshots.
func openSnapshots(dir string, mark *watermark, logger hclog.Logger) (*snapshotStore, error) {
	files, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, logger)
	if err != nil {
		return nil, fmt.Errorf("the snapshots in %s cannot be written: %w", dir, withSpace(filepath.Join(dir, "snapshots"), err))
	}
	quiet, err := raft.NewFileSnapshotStoreWithLogger(dir, snapshotsKept, hclog.NewNullLogger())
	if err != nil {
		return nil, err
	}
	return &snapshotStore{FileSnapshotStore: files, quiet: quiet, dir: dir, mark: mark, writing: map[string]bool{}}, nil
}

// List implements raft.SnapshotStore: the newest snapshot alone. verify has
// found it whole; if the state machine refuses it, an older one is no answer. The
// disk is asked only when a snapshot has been written since.
func (s *snapshotStore) List() ([]*raft.SnapshotMeta, error) {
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
func (s *snapshotStore) Create(v raft.SnapshotVersion, index, term uint64, c raft.Configuration, ci uint64, t raft.Transport) (raft.SnapshotSink, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	sink, err := s.FileSnapshotStore.Create(v, index, term, c, ci, t)
	if err != nil {
		return nil, errors.Join(withSpace(s.dir, err), s.sweep())
	}
	s.writing[sink.ID()] = true
	return &snapshotSink{SnapshotSink: sink, store: s, index: index}, nil
}

// sweep removes what nobody writes any more; it needs s.mu.
func (s *snapshotStore) sweep() (err error) {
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
	store *snapshotStore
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
		err = sumDescription(filepath.Join(s.store.dir, "snapshots", s.ID()))
	}
	if err == nil {
		err = s.store.mark.snapshot(s.index)
	}
	return errors.Join(withSpace(s.store.dir, err), s.end())
}

// Cancel implements raft.SnapshotSink. Raft's own leaves a snapshot behind that it
// cannot write to the end, as on a full disk.
func (s *snapshotSink) Cancel() error { return errors.Join(s.SnapshotSink.Cancel(), s.end()) }

func (s *snapshotSink) end() error {
	s.store.mu.Lock()
	defer s.store.mu.Unlock()
	delete(s.store.writing, s.ID())
	s.store.newest = nil
	return s.store.sweep()
}

// foundSnapshot is a snapshot on disk, whole or not: before examine it has no
// more than what its name tells.
type foundSnapshot struct {
	raft.SnapshotMeta
	path string
}

// find lists the finished snapshots, the newest first, by their names.
func (s *snapshotStore) find() ([]foundSnapshot, error) {
	entries, err := os.ReadDir(filepath.Join(s.dir, "snapshots"))
	if err != nil {
		return nil, err
	}
	var found []foundSnapshot
	for _, e := range entries {
		f := foundSnapshot{path: filepath.Join(s.dir, "snapshots", e.Name())}
		f.ID = e.Name()
		if _, err := fmt.Sscanf(f.ID, "%d-%d-", &f.Term, &f.Index); err == nil && e.IsDir() && !strings.HasSuffix(f.ID, ".tmp") {
			found = append(found, f)
		}
	}
	slices.SortFunc(found, func(a, b foundSnapshot) int {
		return cmp.Or(-cmp.Compare(a.Term, b.Term), -cmp.Compare(a.Index, b.Index), -cmp.Compare(a.ID, b.ID))
	})
	return found, nil
}

// remains tells whether the snapshot lacks a file, as one does whose removal a
// crash has cut short. One that was finished has had both.
func (f foundSnapshot) remains() bool {
	return !exists(filepath.Join(f.path, "meta.json")) || !exists(filepath.Join(f.path, "state.bin"))
}

// unfinished tells whether a crash came before the names of the snapshot's files were on the
// disk. The checksum is written last, and who has no word of that counts on nothing.
func (f foundSnapshot) unfinished() bool {
	return f.remains() && !exists(filepath.Join(f.path, descriptionSum))
}

// A snapshot's description tells who has a vote, and raft gives it no checksum, so
// there is one beside it. A crash may come before it is written.
const descriptionSum = "meta.sum"

func sumDescription(snapshot string) error {
	b, err := os.ReadFile(filepath.Join(snapshot, "meta.json"))
	if err != nil {
		return err
	}
	return writeFileSynced(filepath.Join(snapshot, descriptionSum), binary.BigEndian.AppendUint64(nil, xxhash.Sum64(b)))
}

// checkDescription holds what meta.json holds against its checksum.
func checkDescription(snapshot string, b []byte) error {
	sum, err := os.ReadFile(filepath.Join(snapshot, descriptionSum))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil || len(sum) != 8 || binary.BigEndian.Uint64(sum) != xxhash.Sum64(b) {
		return damaged(snapshot, "its description does not match its checksum")
	}
	return nil
}

// examine reads one snapshot: its description, its checksum, its version.
func (s *snapshotStore) examine(f *foundSnapshot) error {
	b, err := os.ReadFile(filepath.Join(f.path, "meta.json"))
	if err != nil {
		return damaged(f.path, "its description cannot be read: %v", err)
	}
	var meta raft.SnapshotMeta
	if err := json.Unmarshal(b, &meta); err != nil {
		return damaged(f.path, "its description cannot be read: %v", err)
	}
	if err := checkDescription(f.path, b); err != nil {
		return err
	}
	if meta.Version > raft.SnapshotVersionMax {
		return &VersionError{f.path, fmt.Sprintf("a snapshot of version %d, this program knows %d", meta.Version, raft.SnapshotVersionMax)}
	}
	if meta.ID != f.ID || meta.Index != f.Index || meta.Term != f.Term {
		return damaged(f.path, "its description is that of another snapshot")
	}
	f.SnapshotMeta = meta
	_, r, err := s.quiet.Open(f.ID)
	if err != nil {
		return damaged(f.path, "%v", err)
	}
	defer r.Close()
	var head [5]byte
	if _, err := io.ReadFull(r, head[:]); err != nil || binary.BigEndian.Uint32(head[:]) == 0 {
		return damaged(f.path, "it is empty")
	}
	if v := head[4]; v == 0 || v > snapshotVersion {
		return &VersionError{f.path, fmt.Sprintf("a snapshot of version %d, this program knows %d", v, snapshotVersion)}
	}
	return nil
}

// brokenSnapshot is a snapshot that cannot be used, though the log has what it held.
type brokenSnapshot struct {
	path string
	err  error
}

// why says what is wrong with the snapshot, and not what to do: nothing.
func (b brokenSnapshot) why() string {
	var broken *DamageError
	if errors.As(b.err, &broken) {
		return broken.What
	}
	return b.err.Error()
}

// verify finds the newest snapshot that is whole, and those that are newer and
// broken, if the log holds all that they held; first is the log's first index, 0
// if it is empty. It is nothing if there is no snapshot.
func (s *snapshotStore) verify(first uint64) (newest raft.SnapshotMeta, broken []brokenSnapshot, err error) {
	found, err := s.find()
	if err != nil {
		return newest, nil, err
	}
	for _, f := range found {
		if f.unfinished() {
			continue
		}
		err := s.examine(&f)
		var newer *VersionError
		if errors.As(err, &newer) {
			return newest, nil, err
		}
		if err == nil {
			// The names of a node that was killed may be in the system's memory alone.
			if err := errors.Join(syncPath(f.path), syncPath(filepath.Dir(f.path))); err != nil {
				return newest, nil, err
			}
			newest = f.SnapshotMeta
			break
		}
		broken = append(broken, brokenSnapshot{f.path, err})
	}
	if len(broken) > 0 && (first == 0 || first > newest.Index+1) {
		return newest, nil, broken[0].err
	}
	if first > newest.Index+1 {
		return newest, nil, damaged(filepath.Join(s.dir, "snapshots"), "the log begins with entry %d, and no snapshot reaches up to it", first)
	}
	return newest, broken, nil
}

// tidy clears away what a crash in the middle of a snapshot, or of the removal of
// one before the newest, has left, and keeps broken ones for who wants to look at
// them, where neither raft nor a follower finds them.
func (s *snapshotStore) tidy(newest uint64, broken []brokenSnapshot) error {
	s.mu.Lock()
	err := s.sweep()
	s.mu.Unlock()
	found, findErr := s.find()
	for _, f := range found {
		if f.unfinished() || f.Index < newest && f.remains() {
			err = errors.Join(err, os.RemoveAll(f.path))
		}
	}
	if err = errors.Join(err, findErr); err != nil {
		return err
	}
	if len(broken) == 0 {
		return nil
	}
	aside := filepath.Join(s.dir, "damaged")
	if err := os.MkdirAll(aside, 0o700); err != nil {
		return err
	}
	for _, b := range broken {
		if err := os.Rename(b.path, filepath.Join(aside, filepath.Base(b.path))); err != nil {
			return err
		}
	}
	return errors.Join(syncPath(aside), syncPath(filepath.Join(s.dir, "snapshots")))
}
