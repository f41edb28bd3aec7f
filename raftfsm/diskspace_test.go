package raftfsm

import (
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"coordd/internal/testing/testwait"
)

func directorySize(dir string) (bytes int64) {
	_ = filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil { // files come and go
			if info, err := d.Info(); err == nil {
				bytes += info.Size()
			}
		}
		return nil
	})
	return bytes
}

func TestEmptyNodeAllocatesLittle(t *testing.T) {
	for groups, limit := range map[int]int64{1: 32 << 20, 16: 160 << 20} {
		cfg := testConfig(t, t.TempDir(), freeAddr(t))
		cfg.Groups, cfg.DiskReserve = groups, func() int64 { return 0 }
		n := start(t, cfg)
		n.stop()
		if size := directorySize(cfg.Dir); size > limit {
			t.Errorf("%d groups: %d MB", groups, size>>20)
		}
	}
}

func TestIdleGroupReleasesItsLogAndOldSnapshot(t *testing.T) {
	var idle atomic.Bool
	cfg := testConfig(t, t.TempDir(), freeAddr(t))
	cfg.SnapshotBytes, cfg.DiskReserve, cfg.Idle = 1<<30, func() int64 { return 1 }, func(uint32) bool { return idle.Load() }
	n := start(t, cfg)
	waitReady(t, n)
	for range 3 {
		propose(t, n, "k "+strings.Repeat("x", 4<<20))
	}
	if err := n.Group(1).Snapshot(); err != nil {
		t.Fatal(err)
	}
	propose(t, n, "k last")
	idle.Store(true)
	dir := filepath.Join(cfg.Dir, "group-1")
	testwait.Until(t, "one short segment and one snapshot", func() bool {
		segments, _ := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
		snapshots, _ := filepath.Glob(filepath.Join(dir, "snapshots", "*"))
		return len(segments) == 1 && len(snapshots) == 1 && directorySize(segments[0]) < 1<<20
	})
	n.stop()
	if got := len(read(t, start(t, cfg), "k")); got != 4 {
		t.Errorf("%d words after a restart", got)
	}
}
