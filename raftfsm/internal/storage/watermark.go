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
)

// watermark remembers in a file of its own up to which index a group's log and
// snapshots have been on disk. A log can lose its end without a trace: the
// newest file may be gone or empty, and what does not match its checksum at the
// end of a log is taken for a write that a crash has torn, and cut off. What
// lies above the mark may go that way; what lies below had been there.
//
// The mark follows at most watermarkInterval behind the log, and is on disk only
// when the system gets round to it: it costs no sync, and never says too much.
type watermark struct {
	path string

	mu      sync.Mutex // guards all below
	file    *os.File   // nil until there is something to remember
	index   uint64     // what the mark should say
	written uint64     // what the file says
	floor   uint64     // index of the newest snapshot
	at      time.Time  // of the last write
}

const (
	watermarkName     = "watermark"
	watermarkVersion  = 1
	watermarkSize     = 24 // version, index, checksum
	watermarkInterval = 1 * time.Second
)

// openWatermark reads a group's mark. With old it must be there; else it is made,
// before the first entry is written.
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

// raise says that everything up to index is on disk.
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

// snapshot says that a snapshot up to index is on disk.
func (w *watermark) snapshot(index uint64) error {
	w.mu.Lock()
	w.floor = max(w.floor, index)
	w.mu.Unlock()
	return w.raise(index)
}

// lower says, before it happens, that all after index goes from the log on purpose.
func (w *watermark) lower(index uint64) error {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.index = max(index, w.floor)
	if w.written <= w.index {
		return nil
	}
	return w.write(true)
}

// write needs w.mu. It overwrites less than a disk writes at once.
func (w *watermark) write(sync bool) (err error) {
	if w.file == nil {
		if w.file, err = os.OpenFile(w.path, os.O_WRONLY, 0); err != nil {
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
