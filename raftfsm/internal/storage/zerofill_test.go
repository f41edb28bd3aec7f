package storage

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// countingFS counts how often its files are synced with all that belongs to them.
type countingFS struct {
	fs.FS
	syncs int
}

type countingFile struct {
	diskFile
	fs *countingFS
}

func (c *countingFS) Create(dir, name string, size uint64) (types.WritableFile, error) {
	f, err := c.FS.Create(dir, name, size)
	return c.count(f, err)
}

func (c *countingFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	f, err := c.FS.OpenWriter(dir, name)
	return c.count(f, err)
}

func (c *countingFS) count(f types.WritableFile, err error) (types.WritableFile, error) {
	if err != nil {
		return nil, err
	}
	return &countingFile{f.(diskFile), c}, nil
}

func (f *countingFile) Sync() error {
	f.fs.syncs++
	return f.diskFile.Sync()
}

const preallocated = 7 * zeroStep / 2

// aFile makes a file as raft-wal does and appends "first" to it.
func aFile(t *testing.T) (disk *countingFS, dir string, f types.WritableFile) {
	t.Helper()
	disk, dir = &countingFS{}, t.TempDir()
	f, err := zeroFillFS{disk}.Create(dir, "f", preallocated)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = f.Close() })
	appendTo(t, f, 0, "first")
	return disk, dir, f
}

func appendTo(t *testing.T, f types.WritableFile, at int64, text string) {
	t.Helper()
	if n, err := f.WriteAt([]byte(text), at); n != len(text) || err != nil {
		t.Fatalf("%d bytes written, %v", n, err)
	}
	if err := f.Sync(); err != nil {
		t.Fatal(err)
	}
}

func TestOnlyAnAppendBeyondTheZerosIsSyncedWithItsFile(t *testing.T) {
	disk, dir, f := aFile(t)
	for _, c := range []struct {
		at, n int64
		size  int64 // of the file, afterwards
		syncs int
	}{
		{5, 5, preallocated, 1},
		{zeroStep - 5, 5, preallocated, 2}, // it would have no zeros behind it
		{zeroStep, 5, preallocated, 2},
		{2*zeroStep - 3, 5, preallocated, 3},
		{2*zeroStep + 2, zeroStep, preallocated, 4}, // a large one
		{3*zeroStep + 2, 5, preallocated, 4},
		{3*zeroStep + zeroPage, 5, preallocated, 5},
		{preallocated - 5, 5, preallocated, 5},
		{preallocated, 5, preallocated + 5, 6},
	} {
		appendTo(t, f, c.at, strings.Repeat("x", int(c.n)))
		info, err := os.Stat(filepath.Join(dir, "f"))
		if err != nil {
			t.Fatal(err)
		}
		if info.Size() != c.size || disk.syncs != c.syncs {
			t.Errorf("after %d bytes at %d: %d bytes, synced %d times; wanted %d and %d", c.n, c.at, info.Size(), disk.syncs, c.size, c.syncs)
		}
	}
}

func TestAnAppendRemovesWhatACrashHasTorn(t *testing.T) {
	disk, dir, f := aFile(t)
	appendTo(t, f, 5, "torn, and longer than what follows")
	before := disk.syncs
	f, err := zeroFillFS{disk}.OpenWriter(dir, "f")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	if disk.syncs != before+1 {
		t.Error("what a killed process has left is read before it is on the disk")
	}
	appendTo(t, f, 5, "second")
	b, err := os.ReadFile(filepath.Join(dir, "f"))
	if err != nil {
		t.Fatal(err)
	}
	if got := string(bytes.TrimRight(b, "\x00")); got != "firstsecond" {
		t.Errorf("the file holds %q", got)
	}
}
