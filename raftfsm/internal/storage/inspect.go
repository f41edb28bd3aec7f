package storage

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"
	boltdb "github.com/hashicorp/raft-boltdb/v2"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"
	"go.etcd.io/bbolt"
)

// This file opens the files of a stopped node without writing or syncing any, so that they may be on a read-only
// file system. The libraries would write: raft-boltdb commits whenever it opens a file for writing, raft-wal
// opens its metadata and its last segment for writing, and raft's snapshot store creates a test file.

// InspectStable is OpenStable for reading. The store must exist.
func InspectStable(dir string) (*StableDB, error) {
	db := &StableDB{path: StablePath(dir)}
	if !Exists(db.path) {
		return nil, missingStable(db.path)
	}
	err := CatchPanic(db.path, func() (err error) {
		db.store, err = inspectValues(db.path)
		return err
	})
	if err != nil {
		return nil, err
	}
	return db, nil
}

// inspectValues opens a stable store of either format.
func inspectValues(path string) (valueStore, error) {
	bolt, err := inspectBolt(path, confBucket)
	switch {
	case errors.Is(err, errNoBucket):
		return &memoryValues{}, nil
	case err != nil:
		return nil, err
	}
	records := &recordStore{bolt, path}
	if records.exists() {
		return records, nil
	}
	_ = records.Close() // it was only read
	db, err := openBoltReadOnly(path)
	if err != nil {
		return nil, err
	}
	return keyedStore{db}, nil
}

// InspectSnapshots opens a group's snapshots for reading, without its log. Only Scan and Check may be called.
func InspectSnapshots(dir string) *SnapshotStore { return &SnapshotStore{dir: dir, readOnly: true} }

// inspectLog is openLog for reading.
func inspectLog(dir string, c Config) (Backend, error) {
	if c.Kind == "wal" {
		return inspectWAL(dir, c)
	}
	bolt, err := inspectBolt(filepath.Join(dir, boltLogName), logsBucket)
	switch {
	case errors.Is(err, errNoBucket):
		return memoryLog{raft.NewInmemStore()}, nil
	case err != nil:
		return nil, err
	}
	return bolt, nil
}

// logsBucket is where raft-boltdb keeps the entries of a log.
var logsBucket = []byte("logs")

// errNoBucket is for a file that counts as empty: a crash came before raft-boltdb created its buckets, as the
// next start will.
var errNoBucket = errors.New("the bucket has not been created")

// inspectBolt is openBolt for reading one bucket.
func inspectBolt(path string, bucket []byte) (*boltdb.BoltStore, error) {
	if err := checkBolt(path); err != nil {
		return nil, err
	}
	if err := findBucket(path, bucket); err != nil {
		return nil, err
	}
	// Without a stored freelist, loading it walks the whole tree, and so finds the damage that a start would.
	options := bbolt.Options{ReadOnly: true, PreLoadFreelist: true, Timeout: time.Second}
	store, err := boltdb.New(boltdb.Options{Path: path, BoltOptions: &options})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return store, nil
}

func findBucket(path string, bucket []byte) error {
	db, err := openBoltReadOnly(path)
	if err != nil {
		return err
	}
	defer db.Close()
	return db.View(func(tx *bbolt.Tx) error {
		if tx.Bucket(bucket) == nil {
			return errNoBucket
		}
		return nil
	})
}

func openBoltReadOnly(path string) (*bbolt.DB, error) {
	db, err := bbolt.Open(path, 0, &bbolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return db, nil
}

// inspectWAL runs the same recovery as openWAL, but keeps the result in memory.
func inspectWAL(dir string, c Config) (Backend, error) {
	log, err := openWALOn(dir, dryRunFS{fs.New()}, &dryRunMeta{}, c.Logger)
	if err != nil {
		return nil, err
	}
	return log, nil
}

// dryRunFS only reads segment files.
type dryRunFS struct{ types.VFS }

// Create implements types.VFS with an empty file that rejects writes.
func (dryRunFS) Create(string, string, uint64) (types.WritableFile, error) {
	return openReadOnly(os.DevNull)
}

// OpenWriter implements types.VFS with a file that rejects writes.
func (dryRunFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	return openReadOnly(filepath.Join(dir, name))
}

// Delete implements types.VFS.
func (dryRunFS) Delete(string, string) error { return nil }

type readOnlyFile struct{ *os.File }

func openReadOnly(path string) (types.WritableFile, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	return readOnlyFile{f}, nil
}

// Sync does nothing, since some read-only file systems refuse it.
func (readOnlyFile) Sync() error { return nil }

// dryRunMeta reads the segment list that metadb.BoltMetaDB has stored, and keeps changes to it in memory.
type dryRunMeta struct {
	committed *types.PersistentState // nil until the first change
}

// Load implements types.MetaStore.
func (m *dryRunMeta) Load(dir string) (state types.PersistentState, err error) {
	if m.committed != nil {
		return *m.committed, nil
	}
	db, err := openBoltReadOnly(filepath.Join(dir, metadb.FileName))
	if err != nil {
		return state, err
	}
	defer db.Close()
	err = db.View(func(tx *bbolt.Tx) error {
		bucket := tx.Bucket([]byte(metadb.MetaBucket))
		if bucket == nil {
			return fmt.Errorf("%s has no list of segments", metadb.FileName)
		}
		stored := bucket.Get([]byte(metadb.MetaKey))
		if stored == nil { // a new log
			return nil
		}
		if err := json.Unmarshal(stored, &state); err != nil {
			return fmt.Errorf("%w: failed to parse persisted state: %w", types.ErrCorrupt, err)
		}
		return nil
	})
	return state, err
}

// CommitState implements types.MetaStore.
func (m *dryRunMeta) CommitState(state types.PersistentState) error {
	m.committed = &state
	return nil
}

// GetStable implements types.MetaStore. Terms and votes are in the StableDB.
func (*dryRunMeta) GetStable([]byte) ([]byte, error) { return nil, errors.ErrUnsupported }

// SetStable implements types.MetaStore.
func (*dryRunMeta) SetStable(_, _ []byte) error { return errors.ErrUnsupported }

// Close implements types.MetaStore.
func (*dryRunMeta) Close() error { return nil }
