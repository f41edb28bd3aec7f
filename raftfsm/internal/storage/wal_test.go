package storage

import (
	"bytes"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/metadb"
	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// useTinySegments changes a global, so the test must not be parallel.
func useTinySegments(t *testing.T) {
	before := wal.DefaultSegmentSize
	wal.DefaultSegmentSize = 2048
	t.Cleanup(func() { wal.DefaultSegmentSize = before })
}

type walOpener func(dir string, c Config) (Backend, error)

// openPlainWAL has none of this package's recovery, like earlier releases.
func openPlainWAL(dir string, c Config) (Backend, error) {
	return wal.Open(dir, wal.WithLogger(c.Logger))
}

// useWAL opens a log, checks that it holds the entries 1 to last, appends more and closes it.
func useWAL(t *testing.T, open walOpener, dir string, last uint64, more []*raft.Log) {
	t.Helper()
	log, err := open(dir, Config{Logger: hclog.NewNullLogger()})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if got, err := log.LastIndex(); err != nil || got != last {
		t.Fatalf("last index %d, %v; want %d", got, err, last)
	}
	for i := uint64(1); i <= last; i++ {
		var l raft.Log
		if err := log.GetLog(i, &l); err != nil || l.Index != i {
			t.Fatalf("entry %d: index %d, %v", i, l.Index, err)
		}
	}
	if err := log.StoreLogs(more); err != nil {
		t.Fatal(err)
	}
}

func fileContents(t *testing.T, dir string) map[string][]byte {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, "*"))
	files := map[string][]byte{}
	for i := 0; i < len(paths) && err == nil; i++ {
		files[paths[i]], err = os.ReadFile(paths[i])
	}
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// lastSegmentFS writes to the last segment, and creates no other.
type lastSegmentFS struct{ dryRunFS }

func (f lastSegmentFS) OpenWriter(dir, name string) (types.WritableFile, error) {
	return f.VFS.OpenWriter(dir, name)
}

func TestWALRecoversFromAnInterruptedSeal(t *testing.T) {
	useTinySegments(t)
	fill := func(l Backend) error { return l.StoreLogs(logsFrom(4, 2, 1024)) }
	truncate := func(l Backend) error { return l.DeleteRange(3, 3) }
	for _, c := range []struct {
		name string
		seal func(Backend) error
		lost int // the 8-byte word, counted from the end of the write, that is not written; 0: none
		last uint64
	}{
		{"full", fill, 0, 5},
		{"full, commit frame lost", fill, 1, 3},
		{"full, index torn", fill, 2, 3},
		{"ForceSeal", truncate, 0, 3},
		{"ForceSeal, commit frame lost", truncate, 1, 3},
		{"ForceSeal, index torn", truncate, 2, 3},
	} {
		t.Run(c.name, func(t *testing.T) {
			dir := t.TempDir()
			useWAL(t, openWAL, dir, 0, logsFrom(1, 3, 10))
			log, err := openWALOn(dir, lastSegmentFS{dryRunFS{fs.New()}}, &dryRunMeta{}, hclog.NewNullLogger()) // drops the metadata change, as a crash does
			if err != nil {
				t.Fatal(err)
			}
			if err := errors.Join(c.seal(log), log.Close()); err != nil {
				t.Fatal(err)
			}
			files := fileContents(t, dir)
			for path, b := range files {
				if filepath.Ext(path) == ".wal" && c.lost > 0 {
					words := (len(bytes.TrimRight(b, "\x00")) + 7) / 8
					clear(b[8*(words-c.lost):][:8])
					if err := os.WriteFile(path, b, 0o600); err != nil {
						t.Fatal(err)
					}
				}
			}
			useWAL(t, inspectWAL, dir, c.last, nil)
			if !maps.EqualFunc(files, fileContents(t, dir), bytes.Equal) {
				t.Error("inspecting the log changed its files")
			}
			useWAL(t, openWAL, dir, c.last, logsFrom(c.last+1, 1, 10))
			useWAL(t, openPlainWAL, dir, c.last+1, logsFrom(c.last+2, 1, 10))
		})
	}
}

func TestWALFinishesARotationBeforeItCloses(t *testing.T) {
	useTinySegments(t)
	dir := t.TempDir()
	for last := uint64(0); last < 10; last += 2 {
		useWAL(t, openWAL, dir, last, logsFrom(last+1, 1, wal.DefaultSegmentSize))
		useWAL(t, openPlainWAL, dir, last+1, logsFrom(last+2, 1, 10))
	}
}

// interruptedReads runs next, once, inside the next read of a sealed segment.
type interruptedReads struct {
	types.VFS
	next func()
}

type interruptedFile struct {
	types.ReadableFile
	files *interruptedReads
}

func (r *interruptedReads) OpenReader(dir, name string) (types.ReadableFile, error) {
	f, err := r.VFS.OpenReader(dir, name)
	return interruptedFile{f, r}, err
}

func (f interruptedFile) ReadAt(b []byte, at int64) (int, error) {
	if next := f.files.next; next != nil {
		f.files.next = nil
		next()
	}
	return f.ReadableFile.ReadAt(b, at)
}

func TestWALReadDuringSegmentDeletionIsNotDamage(t *testing.T) {
	useTinySegments(t)
	dir := t.TempDir()
	useWAL(t, openWAL, dir, 0, logsFrom(1, 2, 1024))
	useWAL(t, openWAL, dir, 2, logsFrom(3, 1, 10))
	files := &interruptedReads{VFS: fs.New()}
	store, err := openWALOn(dir, files, &metadb.BoltMetaDB{}, hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	defer store.Close()
	log := newLog(store, dir, testMark(t), func(err error) { t.Error("fatal:", err) })
	files.next = func() { // the reader's reference holds back the first change only
		if err := errors.Join(log.DeleteRange(1, 1), log.DeleteRange(2, 2)); err != nil {
			t.Error(err)
		}
	}
	if err := log.GetLog(2, &raft.Log{}); !errors.Is(err, raft.ErrLogNotFound) {
		t.Errorf("got %v, want %v", err, raft.ErrLogNotFound)
	}
}

func TestFailedWALOpenClosesItsSegments(t *testing.T) {
	useTinySegments(t)
	dir := t.TempDir()
	useWAL(t, openWAL, dir, 0, logsFrom(1, 2, 1024))
	useWAL(t, openWAL, dir, 2, logsFrom(3, 2, 1024))
	segments, _ := filepath.Glob(filepath.Join(dir, "*.wal"))
	if err := os.Truncate(segments[1], 0); err != nil {
		t.Fatal(err)
	}
	before, _ := filepath.Glob("/dev/fd/*")
	if _, err := openWAL(dir, Config{Logger: hclog.NewNullLogger()}); err == nil {
		t.Fatal("a log with an empty sealed segment opens")
	}
	if after, _ := filepath.Glob("/dev/fd/*"); len(after) > len(before) {
		t.Errorf("%d descriptors leaked", len(after)-len(before))
	}
}

// A leader that still found them would replay them to a new node instead of sending its snapshot.
func TestCompactedEntriesAreGone(t *testing.T) {
	log, err := openWAL(t.TempDir(), Config{Logger: hclog.NewNullLogger()})
	if err != nil {
		t.Fatal(err)
	}
	defer log.Close()
	if err := errors.Join(log.StoreLogs([]*raft.Log{{Index: 1}, {Index: 2}, {Index: 3}}), log.DeleteRange(1, 2)); err != nil {
		t.Fatal(err)
	}
	for index, want := range map[uint64]error{1: raft.ErrLogNotFound, 2: raft.ErrLogNotFound, 3: nil} {
		if err := log.GetLog(index, new(raft.Log)); !errors.Is(err, want) {
			t.Errorf("entry %d: %v, want %v", index, err, want)
		}
	}
}

func TestSegmentsGrowWithTheLog(t *testing.T) {
	dir := t.TempDir()
	if free, _ := DiskSpace(dir); free < 8*lowSpace {
		t.Skip("segments stay small on a nearly full disk")
	}
	for _, want := range []int{4, 4, 4, 4, 4, 4, 4, 4, 8} {
		segments, _ := filepath.Glob(filepath.Join(dir, "*.wal"))
		info := types.SegmentInfo{ID: uint64(len(segments)), BaseIndex: 1, SizeLimit: 64 << 20}
		w, err := sizingFiler{segment.NewFiler(dir, fs.New()), dir}.Create(info)
		if err != nil {
			t.Fatal(err)
		}
		_ = w.Close()
		if file, err := os.Stat(filepath.Join(dir, segment.FileName(info))); err != nil || file.Size() != int64(want)<<20 {
			t.Fatalf("segment %d is not %d MB: %v, %v", info.ID, want, file, err)
		}
	}
}
