package storage

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"
)

func TestLeftoversOfACrashedSnapshotAreRemoved(t *testing.T) {
	dir := t.TempDir()
	half := filepath.Join(dir, "snapshots", "2-9-1.tmp")
	if err := os.MkdirAll(half, 0o755); err != nil {
		t.Fatal(err)
	}
	snaps, err := openSnapshots(dir, testMark(t), hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	if err := snaps.cleanUp(0, nil); err != nil {
		t.Fatal(err)
	}
	if list, err := snaps.List(); err != nil || len(list) != 0 {
		t.Errorf("snapshots: %v, %v", list, err)
	}
	if _, err := os.Stat(half); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("the unfinished snapshot is still there: %v", err)
	}
}

// A crash may come when a snapshot has its name, and the names of its files are not on the
// disk yet. Nothing relies on it, even if it is the only one.
func TestASnapshotMayBeCutShort(t *testing.T) {
	for _, lost := range [][]string{{"meta.json"}, {"state.bin"}, {"meta.json", "state.bin"}} {
		snaps, err := openSnapshots(t.TempDir(), testMark(t), hclog.NewNullLogger())
		if err != nil {
			t.Fatal(err)
		}
		sink, err := snaps.Create(raft.SnapshotVersionMax, 9, 2, raft.Configuration{}, 1, nil)
		if err == nil {
			err = sink.Close()
		}
		if err != nil {
			t.Fatal(err)
		}
		dir := filepath.Join(snaps.dir, "snapshots", sink.ID())
		for _, name := range append(lost, metaChecksumName) {
			if err := os.Remove(filepath.Join(dir, name)); err != nil {
				t.Fatal(err)
			}
		}
		newest, broken, err := snaps.verify(0)
		if newest.Index != 0 || len(broken) > 0 || err != nil {
			t.Errorf("without %q: a snapshot up to %d, %v, %v", lost, newest.Index, broken, err)
		}
		if err := snaps.cleanUp(0, nil); err != nil {
			t.Error(err)
		}
		if Exists(dir) {
			t.Errorf("without %q: the rest is still there", lost)
		}
	}
}

func TestSnapshotIsListedOnceItCanBeOpened(t *testing.T) {
	snaps, err := openSnapshots(t.TempDir(), testMark(t), hclog.NewNullLogger())
	if err != nil {
		t.Fatal(err)
	}
	sink, err := snaps.Create(raft.SnapshotVersionMax, 9, 2, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	meta := filepath.Join(snaps.dir, "snapshots", sink.ID(), "meta.json")
	if err := errors.Join(sink.Close(), os.Rename(meta, meta+".away")); err != nil {
		t.Fatal(err)
	}
	_, err = snaps.List()
	if err := errors.Join(err, os.Rename(meta+".away", meta)); err != nil {
		t.Fatal(err)
	}
	if list, err := snaps.List(); len(list) != 1 {
		t.Errorf("snapshots: %v, %v", list, err)
	}
}
