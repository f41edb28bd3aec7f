package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"time"

	"github.com/cespare/xxhash/v2"
	"golang.org/x/sys/unix"
)

// watermark records, in its own file, the highest index that has been durable. A log can lose
// its tail unnoticed: raft-wal recreates a missing last segment and treats a corrupt tail as a
// torn write. Only entries above the watermark may disappear that way.
//
// It is written at most once per watermarkInterval and usually not synced, so it may be too
// low but never too high.
type watermark struct {
	path        string       // "" in memory
	descriptors *Descriptors // may be nil

	mu      sync.Mutex // guards all below
	file    *os.File   // nil until the first write
	index   uint64     // current value
	written uint64     // value in the file
	floor   uint64     // index of the newest snapshot
	at      time.Time  // of the last write
}

const (
	watermarkName     = "watermark"
	watermarkVersion  = 1
	watermarkSize     = 24 // version, index, checksum
	watermarkInterval = 1 * time.Second
)

// openWatermark reads a group's watermark, creating it unless mustExist is set.
func openWatermark(groupDir string, mustExist bool) (*watermark, error) {
	w := &watermark{path: filepath.Join(groupDir, watermarkName)}
	b, err := os.ReadFile(w.path)
	switch {
	case errors.Is(err, os.ErrNotExist) && mustExist:
		return nil, Damaged(w.path, "it is missing, so the log cannot be checked for lost entries")
	case errors.Is(err, os.ErrNotExist):
		b = w.encode()
		err = writeFileSynced(w.path, b)
	}
	if err != nil {
		return nil, err
	}
	if len(b) != watermarkSize || binary.BigEndian.Uint64(b[16:]) != xxhash.Sum64(b[:16]) {
		return nil, Damaged(w.path, "it does not match its checksum, so the log cannot be checked for lost entries")
	}
	if v := binary.BigEndian.Uint64(b); v != watermarkVersion {
		return nil, &VersionError{w.path, fmt.Sprintf("version %d, this binary supports %d", v, watermarkVersion)}
	}
	w.index = binary.BigEndian.Uint64(b[8:])
	w.written = w.index
	return w, nil
}

// raise records that everything up to index is durable.
func (w *watermark) raise(index uint64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	if index <= w.index {
		return nil
	}
	w.index = index
	first := w.written == 0
	if !first && time.Since(w.at) < watermarkInterval {
		return nil
	}
	return w.write(first)
}

// expect raises the watermark in memory, at startup, to an index found elsewhere.
func (w *watermark) expect(index uint64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if index > w.index {
		w.index, w.written = index, index
	}
}

// snapshot records a durable snapshot at index.
func (w *watermark) snapshot(index uint64) error {
	w.mu.Lock()
	w.floor = max(w.floor, index)
	w.mu.Unlock()
	return w.raise(index)
}

// lower must be called before the entries after index are deleted.
func (w *watermark) lower(index uint64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.index = max(index, w.floor)
	if w.written <= w.index {
		return nil
	}
	return w.write(true)
}

// write requires w.mu. The record fits in a sector, so the overwrite is atomic.
func (w *watermark) write(sync bool) error {
	if w.path == "" {
		return nil
	}
	if w.file == nil {
		err := w.descriptors.Retry(func() (err error) {
			w.file, err = os.OpenFile(w.path, os.O_WRONLY, 0)
			return err
		})
		if err != nil {
			return err
		}
	}
	if _, err := w.file.WriteAt(w.encode(), 0); err != nil {
		return err
	}
	w.written, w.at = w.index, time.Now()
	if sync {
		return w.file.Sync()
	}
	return nil
}

// isDeleted reports whether the open file has no name any more.
func (w *watermark) isDeleted() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	var stat unix.Stat_t
	return w.file != nil && unix.Fstat(int(w.file.Fd()), &stat) == nil && stat.Nlink == 0
}

func (w *watermark) encode() []byte {
	b := binary.BigEndian.AppendUint64(nil, watermarkVersion)
	b = binary.BigEndian.AppendUint64(b, w.index)
	return binary.BigEndian.AppendUint64(b, xxhash.Sum64(b))
}

func (w *watermark) close() error {
	w.mu.Lock()
	defer w.mu.Unlock()
	var err error
	if w.written != w.index {
		err = w.write(true)
	}
	if w.file != nil {
		err = errors.Join(err, w.file.Close())
	}
	return err
}
