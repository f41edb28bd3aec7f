package storage

import (
	"errors"
	"io"
	"math"
	"os"
	"path/filepath"
	"sync"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/types"

	"coordd/internal/atomicfile"
)

// openWAL opens or creates a raft-wal log and recovers it from a crash.
func openWAL(dir string, c Config) (Backend, error) {
	// A killed process may have left its last change in the page cache only.
	// The other bbolt files are written, and so synced, whenever they are opened.
	if head := filepath.Join(dir, metadb.FileName); Exists(head) {
		if err := atomicfile.Sync(head); err != nil {
			return nil, err
		}
	}
	segments, err := openSegmentDir(dir, c.Descriptors)
	if err != nil {
		return nil, classifyOpenError(dir, err)
	}
	log, err := openWALOn(dir, &trimFS{VFS: segments}, &metadb.BoltMetaDB{}, c.Logger)
	if err != nil {
		_ = segments.handle.Close() // it is read-only
		return nil, err
	}
	log.dir = segments.handle
	return log, nil
}

func openWALOn(dir string, files types.VFS, meta types.MetaStore, logger hclog.Logger) (*walLog, error) {
	head := filepath.Join(dir, metadb.FileName)
	if Exists(head) {
		if err := checkBolt(head); err != nil {
			return nil, err
		}
	}
	log, tracked := &walLog{}, &trackingFS{VFS: files}
	log.files, _ = files.(*trimFS)
	err := CatchPanic(dir, func() error {
		recovered, err := recoverSeal(dir, zeroFillFS{tracked}, meta)
		if err != nil {
			return err
		}
		log.WAL, err = wal.Open(dir, wal.WithLogger(logger), wal.WithMetaStore(meta),
			wal.WithSegmentFiler(trimmingFiler{sizingFiler{newFiler(dir, recovered), dir}}))
		return err
	})
	if err != nil {
		for _, f := range tracked.opened {
			_ = f.Close() // some are already closed
		}
		_ = meta.Close() // every commit is already synced
		return nil, classifyOpenError(dir, err)
	}
	tracked.opened = nil
	return log, nil
}

// SegmentSize is the disk space that a short log allocates, and frees, at a time.
const SegmentSize = 4 << 20

// sizingFiler starts a log with small segments. Each segment holds a file descriptor, so
// the size doubles with every eighth, up to raft-wal's own limit, unless disk space is low.
type sizingFiler struct {
	types.SegmentFiler
	dir string
}

// Create implements types.SegmentFiler.
func (f sizingFiler) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	return f.SegmentFiler.Create(f.sized(info))
}

// RecoverTail implements types.SegmentFiler. A tail that is already larger is sealed by the
// next append.
func (f sizingFiler) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	return f.SegmentFiler.RecoverTail(f.sized(info))
}

func (f sizingFiler) sized(info types.SegmentInfo) types.SegmentInfo {
	segments, _ := f.List() // the smallest size will do
	delete(segments, info.ID)
	doublings := min(len(segments)/8, 4)
	if free, total := DiskSpace(f.dir); total > 0 && free < 4*lowSpace {
		doublings = 0
	}
	info.SizeLimit = min(info.SizeLimit, SegmentSize<<doublings)
	return info
}

// trackingFS records the existing segments that are opened, which wal.Open leaks if it
// fails. raft-wal opens none after that.
type trackingFS struct {
	types.VFS
	opened []io.Closer
}

// OpenReader implements types.VFS.
func (t *trackingFS) OpenReader(dir, name string) (types.ReadableFile, error) {
	f, err := t.VFS.OpenReader(dir, name)
	if err == nil {
		t.opened = append(t.opened, f)
	}
	return f, err
}

// OpenWriter implements types.VFS.
func (t *trackingFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := t.VFS.OpenWriter(dir, name)
	if err == nil {
		t.opened = append(t.opened, f)
	}
	return f, err
}

// walLog works around faults of raft-wal v0.4.2.
type walLog struct {
	*wal.WAL
	files    *trimFS      // nil if the log is only inspected
	dir      *os.File     // of segmentDir; likewise
	deleting sync.RWMutex // write-locked while segments may be deleted
}

// GetLog implements raft.LogStore. raft-wal's reference counts (acquireState) do not
// always stop a truncation from closing a segment under a reader. Such a read is
// repeated, so that it is not reported as a damaged log.
func (w *walLog) GetLog(index uint64, log *raft.Log) error {
	// raft-wal still returns the compacted entries of its last segment. A leader would send those
	// instead of a snapshot.
	if first, err := w.FirstIndex(); err == nil && index < first {
		return raft.ErrLogNotFound
	}
	err := w.WAL.GetLog(index, log)
	if !errors.Is(err, os.ErrClosed) {
		return err
	}
	w.deleting.RLock()
	defer w.deleting.RUnlock()
	return w.WAL.GetLog(index, log)
}

// DeleteRange implements raft.LogStore.
func (w *walLog) DeleteRange(from, to uint64) error {
	w.deleting.Lock()
	defer w.deleting.Unlock()
	return w.WAL.DeleteRange(from, to)
}

// Close implements io.Closer. raft-wal abandons a pending rotation when it closes, which
// leaves a log that releases without recoverSeal cannot append to. Deleting a range
// past the end waits for the rotation and changes nothing.
func (w *walLog) Close() error {
	_ = w.DeleteRange(math.MaxUint64, math.MaxUint64) // fails only if already closed
	if w.dir != nil {
		defer w.dir.Close()
	}
	return w.WAL.Close()
}
