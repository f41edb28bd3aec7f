//go:build linux

package faultfs

import (
	"bytes"
	"cmp"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
)

// pageSize is what a disk writes at once.
const pageSize = 4096

// file is an open file, or one with changes that are not on disk. A folder's
// disk guards it.
type file struct {
	ino       uint64
	os        *os.File // for reading and writing
	opens     int
	durable   int64            // its size on disk
	allocated int64            // up to where it has room on a full disk
	before    map[int64][]byte // by page: what is on disk of pages that were written since; short at the end, nil for zeros
	lost      map[int64][]byte // the same of pages that a failed fsync has dropped, and no later one writes
}

func newFile(ino uint64, f *os.File, size int64) *file {
	return &file{ino: ino, os: f, durable: size, allocated: size, before: map[int64][]byte{}, lost: map[int64][]byte{}}
}

// keep notes what is on disk of the pages from one offset to another, which are
// about to change.
func (f *file) keep(from, to int64) error {
	for p := from / pageSize; p*pageSize < to; p++ {
		if _, kept := f.before[p]; kept {
			continue
		}
		if b, lost := f.lost[p]; lost { // it is dirty again, and the next fsync writes it
			f.before[p] = b
			delete(f.lost, p)
			continue
		}
		b := make([]byte, max(0, min(pageSize, f.durable-p*pageSize)))
		if _, err := f.os.ReadAt(b, p*pageSize); err != nil && err != io.EOF {
			return err
		}
		if len(bytes.TrimLeft(b, "\x00")) == 0 {
			b = nil
		}
		f.before[p] = b
	}
	return nil
}

// sync makes what the file holds durable, apart from what an earlier fsync has dropped.
func (f *file) sync() error {
	info, err := f.os.Stat()
	if err != nil {
		return err
	}
	clear(f.before)
	f.durable = info.Size()
	return nil
}

// fail is an fsync that fails: the pages count as clean, can still be read, and
// will never be written.
func (f *file) fail() {
	maps.Copy(f.lost, f.before)
	clear(f.before)
}

// settled tells whether all that the file holds is on disk.
func (f *file) settled() bool {
	info, err := f.os.Stat()
	return err == nil && info.Size() == f.durable && len(f.before) == 0 && len(f.lost) == 0
}

// lose takes the file back to what is on disk; see disk.lose.
func (f *file) lose(r *rand.Rand, l *Loss) error {
	if f.settled() {
		return nil
	}
	l.Files++
	info, err := f.os.Stat()
	if err != nil {
		return err
	}
	size := f.durable
	if r != nil && r.IntN(2) == 0 {
		size = info.Size()
	}
	for _, p := range sortedKeys(f.before) {
		if r != nil && r.IntN(2) == 0 {
			l.Torn++
			continue
		}
		l.Pages++
		if err := f.restore(p, f.before[p]); err != nil {
			return err
		}
	}
	for _, p := range sortedKeys(f.lost) {
		l.Pages++
		if err := f.restore(p, f.lost[p]); err != nil {
			return err
		}
	}
	return f.os.Truncate(size)
}

// restore writes a page as it was; what it had not yet is zeros.
func (f *file) restore(p int64, b []byte) error {
	page := make([]byte, pageSize)
	copy(page, b)
	_, err := f.os.WriteAt(page, p*pageSize)
	return err
}

func sortedKeys[K cmp.Ordered, V any](m map[K]V) []K {
	return slices.Sorted(maps.Keys(m))
}
