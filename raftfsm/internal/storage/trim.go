package storage

import (
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/types"
)

// Trim frees the disk space that is preallocated for the next entries. Appends then extend the
// last segment until it is full. It is cheap to repeat.
func (l *Log) Trim() {
	if l.files == nil {
		return
	}
	if f := l.files.last.Load(); f != nil {
		f.trim()
	}
}

// trimFS remembers the segment that is being appended to.
type trimFS struct {
	types.VFS
	last atomic.Pointer[trimFile]
}

// Create implements types.VFS.
func (t *trimFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := t.VFS.Create(dir, name, size)
	if err != nil {
		return nil, err
	}
	return t.track(f, zeroPage), nil
}

// OpenWriter implements types.VFS.
func (t *trimFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := t.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	return t.track(f, 0), nil
}

func (t *trimFS) track(f types.WritableFile, end int64) *trimFile {
	file := &trimFile{truncatableFile: f.(truncatableFile), end: end}
	t.last.Store(file)
	return file
}

type truncatableFile interface {
	diskFile
	Truncate(size int64) error
}

type trimFile struct {
	truncatableFile

	mu      sync.Mutex // guards all below
	end     int64      // nothing after it is in use; 0 if unknown
	trimmed bool
}

// WriteAt implements io.WriterAt. Segments are only appended to, so a write shows where one ends.
func (f *trimFile) WriteAt(b []byte, at int64) (int, error) {
	f.mu.Lock()
	f.end = max(f.end, at+int64(len(b)))
	f.mu.Unlock()
	return f.truncatableFile.WriteAt(b, at)
}

func (f *trimFile) trim() {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.end > 0 && !f.trimmed {
		f.trimmed = f.Truncate(f.end) == nil // it fails once the log is closed
	}
}
