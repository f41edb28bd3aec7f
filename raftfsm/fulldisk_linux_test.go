package raftfsm

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"coordd/internal/testing/short"
	"coordd/internal/testing/testwait"
	"coordd/raftfsm/internal/storage"
)

// mountSmall makes a folder a disk of its own of so many bytes.
func mountSmall(t *testing.T, dir string, size int) {
	t.Helper()
	if err := os.MkdirAll(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := unix.Mount("tmpfs", dir, "tmpfs", 0, fmt.Sprintf("size=%d", size)); err != nil {
		t.Skipf("a small disk cannot be mounted here (%v); root may", err)
	}
	t.Cleanup(func() {
		if err := unix.Unmount(dir, unix.MNT_DETACH); err != nil {
			t.Error(err)
		}
	})
}

// fill takes all room of a disk until free is called.
func fill(t *testing.T, dir string) (free func()) {
	t.Helper()
	path := filepath.Join(dir, "filler")
	f, err := os.Create(path)
	for chunk := make([]byte, 1<<16); err == nil && len(chunk) > 0; {
		if _, err = f.Write(chunk); err != nil && len(chunk) > 1 {
			chunk, err = chunk[:len(chunk)/2], nil
		}
	}
	if err = f.Close(); err != nil && !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
	return func() {
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
	}
}

// TestAFullDiskForTheLog: the node stops and says why; nothing acknowledged is
// lost; with room it goes on.
func TestAFullDiskForTheLog(t *testing.T) {
	short.Skip(t)
	for _, kind := range []string{"wal", "bolt"} {
		t.Run(kind, func(t *testing.T) {
			dir := filepath.Join(t.TempDir(), "disk")
			mountSmall(t, dir, 140<<20)
			told := make(chan error, 1)
			cfg := testConfig(t, filepath.Join(dir, "data"), freeAddr(t))
			cfg.RaftLog, cfg.SnapshotBytes = kind, 1<<30
			cfg.Fatal = func(err error) { told <- err }
			n := start(t, cfg)
			waitReady(t, n)
			free := fill(t, dir)
			ctx, cancel := context.WithTimeout(context.Background(), patience)
			defer cancel()
			acknowledged, large := 0, strings.Repeat("x", 1<<20)
			stopped := make(chan struct{})
			go func() { // ends with the node
				defer close(stopped)
				for {
					if _, err := n.Group(1).Propose(ctx, [][]byte{[]byte("k " + large)}); err != nil {
						return
					}
					acknowledged++
				}
			}()
			select {
			case err := <-told:
				if !strings.Contains(err.Error(), "the disk is full") {
					t.Errorf("the node stops with %v", err)
				}
			case <-time.After(patience):
				t.Fatal("the node goes on on a full disk")
			}
			cancel()
			<-stopped
			n.stop()
			free()
			cfg.Fatal = func(err error) { t.Error(err) }
			n = start(t, cfg)
			if got := len(read(t, n, "k")); got < acknowledged || got > acknowledged+1 {
				t.Errorf("%d words of %d acknowledged", got, acknowledged)
			}
			propose(t, n, "k after")
		})
	}
}

// TestAFullDiskForSnapshots: writes and reads go on, what could not be written
// leaves no rubbish, and snapshots are taken again when there is room.
func TestAFullDiskForSnapshots(t *testing.T) {
	short.Skip(t)
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	disk := filepath.Join(cfg.Dir, "group-1", "snapshots")
	mountSmall(t, disk, 4<<20)
	cfg.SnapshotEntries, cfg.SnapshotBytes = 20, 1<<30
	n := start(t, cfg)
	waitReady(t, n)
	free := fill(t, disk)
	word := strings.Repeat("x", 30_000)
	for range 60 {
		propose(t, n, "k "+word)
	}
	if err := n.Group(1).Snapshot(); err == nil || !strings.Contains(err.Error(), "no space left") {
		t.Errorf("a snapshot on a full disk: %v", err)
	}
	if got := len(read(t, n, "k")); got != 60 {
		t.Errorf("%d words", got)
	}
	if s := n.Group(1).Status(); s.Snapshot != 0 || s.FirstLog != 1 {
		t.Errorf("the log was cut without a snapshot: %+v", s)
	}
	testwait.Until(t, "no rubbish", func() bool {
		left, _ := filepath.Glob(filepath.Join(disk, "*.tmp"))
		return len(left) == 0
	})
	free()
	testwait.Until(t, "a snapshot with room again", func() bool { return n.Group(1).Status().Snapshot != 0 })
	n.stop()
	if got := len(read(t, start(t, cfg), "k")); got != 60 {
		t.Errorf("%d words after a restart", got)
	}
}

// allocateAllBut takes a disk's free space in one call, until free is called.
func allocateAllBut(t *testing.T, dir string, left int64) (free func()) {
	t.Helper()
	f, err := os.Create(filepath.Join(dir, "filler"))
	if err != nil {
		t.Fatal(err)
	}
	for measured := int64(-1); ; { // the node may take space between the two calls
		space, _ := storage.DiskSpace(dir)
		if err = unix.Fallocate(int(f.Fd()), 0, 0, space-left); err != unix.ENOSPC || space == measured {
			break
		}
		measured = space
	}
	if err := errors.Join(err, f.Close()); err != nil {
		t.Fatal(err)
	}
	return func() { _ = os.Remove(f.Name()) }
}

// padded is a toy on which "pad ..." has no effect, as a renewal or a delete adds no data.
type padded struct{ *toy }

func (p padded) Apply(index uint64, now int64, cmds [][]byte) [][]byte {
	cmds = slices.Clone(cmds)
	for i, c := range cmds {
		if bytes.HasPrefix(c, []byte("pad ")) {
			cmds[i] = nil
		}
	}
	return p.toy.Apply(index, now, cmds)
}

// startOnSmallDisk starts a node that monitors a disk of 64 MB, with a reserve of 24 MB.
func startOnSmallDisk(t *testing.T) (n *testNode, disk string) {
	t.Helper()
	disk = filepath.Join(t.TempDir(), "disk")
	mountSmall(t, disk, 64<<20)
	cfg := testConfig(t, filepath.Join(disk, "data"), freeAddr(t))
	cfg.SnapshotBytes, cfg.DiskReserve = 1<<30, func() int64 { return 24 << 20 }
	n = startWith(t, cfg, func(toy *toy) Machine { return padded{toy} })
	waitReady(t, n)
	return n, disk
}

// The node gives up its ballast, and then reuses that space by compacting its log.
func TestNodeSurvivesADiskThatAnotherProgramFills(t *testing.T) {
	n, disk := startOnSmallDisk(t)
	free := allocateAllBut(t, disk, 0)
	// Ask the file system: the node's status may be a sample from while the disk was filling.
	testwait.Until(t, "the ballast is released", func() bool { space, _ := storage.DiskSpace(disk); return space > 8<<20 })
	testwait.Until(t, "the disk is reported low", func() bool { return n.Disk().Low })
	for range 5 { // more than the ballast
		propose(t, n, "pad "+strings.Repeat("x", storage.SegmentSize))
		propose(t, n, "k word")
		last := n.Group(1).Status().LastLog
		testwait.Until(t, "compaction", func() bool { s := n.Group(1).Status(); return s.FirstLog >= last && !s.Snapshotting })
	}
	free()
	testwait.Until(t, "recovery", func() bool { return !n.Disk().Low })
}

func TestNodeStartsOnAFullDisk(t *testing.T) {
	n, disk := startOnSmallDisk(t)
	propose(t, n, "k before")
	n.stop()
	fill(t, disk)
	n = start(t, n.cfg)
	if !n.Disk().Low {
		t.Errorf("status at startup: %+v", n.Disk())
	}
	propose(t, n, "k after")
	if got := read(t, n, "k"); len(got) != 2 {
		t.Errorf("read %q", got)
	}
}

// A snapshot stops short of the end of the disk, and its size still counts as required.
func TestSnapshotLeavesSpaceForTheLog(t *testing.T) {
	short.Keep(t)
	n, disk := startOnSmallDisk(t)
	allocateAllBut(t, disk, 9<<20) // first, or the node may snapshot the value while the disk fills
	propose(t, n, "k "+strings.Repeat("x", 3<<20))
	if err := n.Group(1).Snapshot(); err == nil || !strings.Contains(err.Error(), "does not fit") {
		t.Fatalf("snapshot: %v", err)
	}
	if lost := 3<<20 - n.Group(1).replica.Backlog().UnsavedBytes; lost > 0 {
		t.Errorf("the estimate of the next snapshot has lost %d bytes", lost)
	}
}

// Logs that grow evenly all need a new segment before any of them can free one.
func TestBallastHoldsASegmentForEachLogInUse(t *testing.T) {
	const groups = 6
	disk := filepath.Join(t.TempDir(), "disk")
	mountSmall(t, disk, 200<<20)
	var active atomic.Uint32
	active.Store(groups)
	cfg := testConfig(t, filepath.Join(disk, "data"), freeAddr(t))
	cfg.Groups, cfg.DiskReserve = groups, func() int64 { return 0 }
	cfg.Idle = func(group uint32) bool { return group > active.Load() }
	n := start(t, cfg)
	waitReady(t, n)
	ballastHas := func(segments int64) func() bool {
		return func() bool { return directorySize(filepath.Join(cfg.Dir, "ballast")) == segments*storage.SegmentSize }
	}
	testwait.Until(t, "a ballast for all groups", ballastHas(groups+3))
	active.Store(1)
	testwait.Until(t, "a ballast for one group", ballastHas(4))
}
