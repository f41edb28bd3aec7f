package storage

import (
	"errors"
	"io"
	"math"
	"os"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/types"
)

// zeroStep is how much of a log's file is filled with zeros at once. Large appends
// would pay more for it than they save: they fill only the page that they end in.
const (
	zeroStep = 256 << 10
	zeroPage = 4 << 10
)

var zeros [zeroStep]byte

// zeroFillFS makes appends to raft-wal's files cheaper. They are born with their
// full size, but where nothing was written yet a file system has to note, and to
// sync, that something is now. So an append that gets beyond the zeros fills the
// next step with them; those after it change bytes that are on the disk already,
// and nothing else.
type zeroFillFS struct{ types.VFS }

// Create implements types.VFS.
func (z zeroFillFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := z.VFS.Create(dir, name, size)
	if err != nil {
		return nil, err
	}
	return newZeroFillFile(f)
}

// OpenWriter implements types.VFS. What is read from the file counts as written,
// but a process that was killed may have left it to the system's memory alone.
func (z zeroFillFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	return z.openPrefix(dir, name, math.MaxInt64)
}

// openPrefix opens a file in which reads stop at end, until the first write.
func (z zeroFillFS) openPrefix(dir, name string, end int64) (types.WritableFile, error) {
	f, err := z.VFS.OpenWriter(dir, name)
	if err != nil {
		return nil, err
	}
	if err := errors.Join(f.Sync(), SyncPath(dir)); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	file, err := newZeroFillFile(f)
	if err == nil {
		file.ahead.Store(&readAhead{file: io.NewSectionReader(f, 0, end)})
	}
	return file, err
}

// diskFile is what raft-wal's own file system makes.
type diskFile interface {
	types.WritableFile
	Stat() (os.FileInfo, error)
	Fd() uintptr
}

// zeroFillFile is a file that one goroutine at a time appends to.
type zeroFillFile struct {
	diskFile
	size   int64 // with which it was born
	filled int64 // up to where there are entries or zeros of this process
	synced int64 // up to where those are on the disk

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

// WriteAt implements io.WriterAt. Behind b nothing is left of a write that a
// crash has torn: there are zeros, by which raft-wal knows the end.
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
