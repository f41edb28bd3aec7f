package storage

import (
	"errors"
	"io"
	"math"
	"os"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/types"
)

// zeroStep is how much of a segment is zero-filled at once. Large appends would not gain from
// it and fill only their last page.
const (
	zeroStep = 256 << 10
	zeroPage = 4 << 10
)

var zeros [zeroStep]byte

// zeroFillFS makes appends cheaper. Segments are preallocated, but the first write to each
// block still changes file system metadata that must be synced. So an append that passes the
// zero-filled region extends it, and later appends need only a data sync.
type zeroFillFS struct{ types.VFS }

// Create implements types.VFS.
func (z zeroFillFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := z.VFS.Create(dir, name, size)
	if err != nil {
		return nil, err
	}
	return newZeroFillFile(f)
}

// OpenWriter implements types.VFS. It syncs the file first: what is read from it counts as
// durable, but a killed process may have left it in the page cache.
func (z zeroFillFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	return z.openPrefix(dir, name, math.MaxInt64)
}

// openPrefix opens a file in which reads stop at end, until the first write.
func (z zeroFillFS) openPrefix(dir, name string, end int64) (types.WritableFile, error) {
	f, err := z.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	if err := f.Sync(); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	file, err := newZeroFillFile(f)
	if err == nil {
		file.ahead.Store(&readAhead{file: io.NewSectionReader(f, 0, end)})
	}
	return file, err
}

// diskFile is a file from raft-wal's VFS.
type diskFile interface {
	types.WritableFile
	Stat() (os.FileInfo, error)
	Fd() uintptr
}

// zeroFillFile is a file that one goroutine at a time appends to.
type zeroFillFile struct {
	diskFile
	size   int64 // preallocated size
	filled int64 // end of the entries or zeros that this process wrote
	synced int64 // value of filled at the last full sync

	ahead atomic.Pointer[readAhead] // until the first write; else nil
}

func newZeroFillFile(f types.WritableFile) (*zeroFillFile, error) {
	file := f.(diskFile)
	info, err := file.Stat()
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &zeroFillFile{diskFile: file, size: info.Size()}, nil
}

// ReadAt implements io.ReaderAt.
func (f *zeroFillFile) ReadAt(b []byte, at int64) (int, error) {
	if ahead := f.ahead.Load(); ahead != nil {
		return ahead.ReadAt(b, at)
	}
	return f.diskFile.ReadAt(b, at)
}

// WriteAt implements io.WriterAt. The zeros after b overwrite any torn write and mark the end
// of the log for raft-wal.
func (f *zeroFillFile) WriteAt(b []byte, at int64) (int, error) {
	f.ahead.Store(nil)
	n, err := f.diskFile.WriteAt(b, at)
	end := at + int64(n)
	if err != nil || end < f.filled {
		return n, err
	}
	f.filled = end
	step := int64(zeroStep)
	if n > zeroStep/2 {
		step = zeroPage
	}
	if rest := min(step-end%step, f.size-end); rest > 0 {
		_, err = f.diskFile.WriteAt(zeros[:rest], end)
		f.filled += rest
	}
	return n, err
}

// Sync implements types.WritableFile.
func (f *zeroFillFile) Sync() error {
	if f.synced < f.filled {
		err := f.diskFile.Sync()
		if err == nil {
			f.synced = f.filled
		}
		return err
	}
	return syncData(f.diskFile)
}
