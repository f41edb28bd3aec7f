package storage

import (
	"bufio"
	"bytes"
	"cmp"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc64"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"
	"github.com/hashicorp/raft"

	"coordd/internal/atomicfile"
)

// SnapshotVersion is the newest snapshot format. A snapshot starts with the four-byte length
// of its header, whose first byte is the version.
const SnapshotVersion = 10

// SnapshotInfo is a snapshot on disk, which may be corrupt. Until Check succeeds it has only
// what the directory name gives: ID, term and index.
type SnapshotInfo struct {
	raft.SnapshotMeta
	Path           string
	FeatureVersion int
}

// Scan lists all snapshots on disk but temporary ones, newest first.
func (s *SnapshotStore) Scan() ([]SnapshotInfo, error) {
	if s.dir == "" {
		return nil, nil
	}
	entries, err := os.ReadDir(filepath.Join(s.dir, "snapshots"))
	if s.readOnly && errors.Is(err, os.ErrNotExist) { // a start would create it
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var found []SnapshotInfo
	for _, e := range entries {
		f := SnapshotInfo{Path: filepath.Join(s.dir, "snapshots", e.Name())}
		f.ID = e.Name()
		if _, err := fmt.Sscanf(f.ID, "%d-%d-", &f.Term, &f.Index); err == nil && e.IsDir() && !strings.HasSuffix(f.ID, ".tmp") {
			found = append(found, f)
		}
	}
	slices.SortFunc(found, func(a, b SnapshotInfo) int {
		return cmp.Or(-cmp.Compare(a.Term, b.Term), -cmp.Compare(a.Index, b.Index), -cmp.Compare(a.ID, b.ID))
	})
	return found, nil
}

// MissingFiles reports whether the snapshot lacks a file, as after an interrupted deletion.
func (f SnapshotInfo) MissingFiles() bool {
	return !Exists(filepath.Join(f.Path, "meta.json")) || !Exists(filepath.Join(f.Path, "state.bin"))
}

// Unfinished reports whether a crash interrupted the snapshot's creation. The checksum file is
// written last, and nothing relies on the snapshot before that.
func (f SnapshotInfo) Unfinished() bool {
	return f.MissingFiles() && !Exists(filepath.Join(f.Path, metaChecksumName))
}

// Open verifies the checksum of the snapshot's state and returns a reader of it. raft.FileSnapshotStore does the
// same, but cannot be created without writing.
func (f SnapshotInfo) Open() (io.ReadCloser, error) {
	b, err := os.ReadFile(filepath.Join(f.Path, "meta.json"))
	if err != nil {
		return nil, err
	}
	var meta struct{ CRC []byte }
	if err := json.Unmarshal(b, &meta); err != nil {
		return nil, err
	}
	state, err := os.Open(filepath.Join(f.Path, "state.bin"))
	if err != nil {
		return nil, err
	}
	sum := crc64.New(crc64.MakeTable(crc64.ECMA))
	size, err := io.Copy(sum, state)
	if err == nil && !bytes.Equal(sum.Sum(nil), meta.CRC) {
		err = errors.New("CRC mismatch")
	}
	if err != nil {
		_ = state.Close() // it was only read
		return nil, err
	}
	return struct {
		io.Reader
		io.Closer
	}{bufio.NewReader(io.NewSectionReader(state, 0, size)), state}, nil
}

// metaChecksumName holds the checksum of meta.json, which lists the voters and which raft does
// not protect. It may be missing after a crash.
const metaChecksumName = "meta.sum"

func writeMetaChecksum(snapshot string) error {
	b, err := os.ReadFile(filepath.Join(snapshot, "meta.json"))
	if err != nil {
		return err
	}
	return writeFileSynced(filepath.Join(snapshot, metaChecksumName), binary.BigEndian.AppendUint64(nil, xxhash.Sum64(b)))
}

// verifyMetaChecksum checks b, the contents of meta.json.
func verifyMetaChecksum(snapshot string, b []byte) error {
	sum, err := os.ReadFile(filepath.Join(snapshot, metaChecksumName))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil || len(sum) != 8 || binary.BigEndian.Uint64(sum) != xxhash.Sum64(b) {
		return Damaged(snapshot, "its metadata does not match its checksum")
	}
	return nil
}

// Check verifies a snapshot's metadata, checksum and version, and completes f.
func (s *SnapshotStore) Check(f *SnapshotInfo) error {
	b, err := os.ReadFile(filepath.Join(f.Path, "meta.json"))
	if err != nil {
		return Damaged(f.Path, "its metadata cannot be read: %v", err)
	}
	var meta raft.SnapshotMeta
	if err := json.Unmarshal(b, &meta); err != nil {
		return Damaged(f.Path, "its metadata cannot be read: %v", err)
	}
	if err := verifyMetaChecksum(f.Path, b); err != nil {
		return err
	}
	if meta.Version > raft.SnapshotVersionMax {
		return &VersionError{f.Path, fmt.Sprintf("a snapshot of version %d, this binary supports %d", meta.Version, raft.SnapshotVersionMax)}
	}
	if meta.ID != f.ID || meta.Index != f.Index || meta.Term != f.Term {
		return Damaged(f.Path, "its metadata belongs to another snapshot")
	}
	f.SnapshotMeta = meta
	r, err := f.Open()
	if err != nil {
		return Damaged(f.Path, "%v", err)
	}
	defer r.Close()
	var head [5]byte
	if _, err := io.ReadFull(r, head[:]); err != nil || binary.BigEndian.Uint32(head[:]) == 0 {
		return Damaged(f.Path, "it is empty")
	}
	if v := head[4]; v == 0 || v > SnapshotVersion {
		return &VersionError{f.Path, fmt.Sprintf("a snapshot of version %d, this binary supports %d", v, SnapshotVersion)}
	}
	f.FeatureVersion = int(head[4])
	return nil
}

// BrokenSnapshot is a corrupt snapshot whose contents the log still covers.
type BrokenSnapshot struct {
	Path string
	err  error
}

// Reason describes the corruption, without recovery advice.
func (b BrokenSnapshot) Reason() string {
	var broken *DamageError
	if errors.As(b.err, &broken) {
		return broken.What
	}
	return b.err.Error()
}

// verify returns the newest intact snapshot, if any, and the corrupt ones that are newer. It
// fails unless the log, which starts at first (0 if empty), covers the latter.
func (s *SnapshotStore) verify(first uint64) (newest SnapshotInfo, broken []BrokenSnapshot, err error) {
	found, err := s.Scan()
	if err != nil {
		return newest, nil, err
	}
	for _, f := range found {
		if f.Unfinished() {
			continue
		}
		err := s.Check(&f)
		if errors.As(err, new(*VersionError)) {
			return newest, nil, err
		}
		if err == nil {
			if err := s.syncNames(f); err != nil {
				return newest, nil, err
			}
			newest = f
			break
		}
		broken = append(broken, BrokenSnapshot{f.Path, err})
	}
	if len(broken) > 0 && (first == 0 || first > newest.Index+1) {
		return newest, nil, broken[0].err
	}
	if first > newest.Index+1 {
		return newest, nil, Damaged(filepath.Join(s.dir, "snapshots"), "the log begins with entry %d, and no snapshot covers the entries before it", first)
	}
	return newest, broken, nil
}

// syncNames makes the directory entries of a snapshot durable. A killed process may have left them unsynced.
func (s *SnapshotStore) syncNames(f SnapshotInfo) error {
	if s.readOnly {
		return nil
	}
	return errors.Join(atomicfile.Sync(f.Path), atomicfile.Sync(filepath.Dir(f.Path)))
}

// cleanUp deletes partly written and partly deleted snapshots, and moves corrupt ones to the
// "damaged" directory, where raft does not look.
func (s *SnapshotStore) cleanUp(newest uint64, broken []BrokenSnapshot) error {
	s.mu.Lock()
	err := s.removeAbandoned()
	s.mu.Unlock()
	found, findErr := s.Scan()
	for _, f := range found {
		if f.Unfinished() || f.Index < newest && f.MissingFiles() {
			err = errors.Join(err, os.RemoveAll(f.Path))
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
		if err := os.Rename(b.Path, filepath.Join(aside, filepath.Base(b.Path))); err != nil {
			return err
		}
	}
	return errors.Join(atomicfile.Sync(aside), atomicfile.Sync(filepath.Join(s.dir, "snapshots")))
}
