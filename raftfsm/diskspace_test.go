package raftfsm

import (
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
)

func TestAssessDisk(t *testing.T) {
	const mb = 1 << 20
	for name, c := range map[string]struct {
		wasLow                          bool
		free, total, reserve, snapshots int64
		want                            DiskStatus
	}{
		"ample":           {false, 612, 9000, 0, 100, DiskStatus{Required: 356}},
		"tight":           {false, 356, 9000, 0, 100, DiskStatus{Required: 356, tight: true}},
		"low":             {false, 355, 9000, 0, 100, DiskStatus{Required: 356, tight: true, Low: true}},
		"barely freed":    {true, 360, 9000, 0, 100, DiskStatus{Required: 372, tight: true, Low: true}},
		"critical":        {false, 127, 9000, 0, 0, DiskStatus{Required: 256, tight: true, Low: true, Critical: true}},
		"small disk":      {false, 150, 200, 0, 0, DiskStatus{Required: 50}},
		"explicit":        {false, 150, 200, 160, 0, DiskStatus{Required: 160, tight: true, Low: true}},
		"size is unknown": {false, 0, 0, 160, 0, DiskStatus{}},
	} {
		c.want.Free, c.want.Total, c.want.Required = c.free*mb, c.total*mb, c.want.Required*mb
		if got := assessDisk(DiskStatus{Low: c.wasLow}, c.free*mb, c.total*mb, c.reserve*mb, c.snapshots*mb); got != c.want {
			t.Errorf("%s: %+v, want %+v", name, got, c.want)
		}
	}
}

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
	eventually(t, "one segment and one snapshot", func() bool {
		segments, _ := filepath.Glob(filepath.Join(dir, "log", "*.wal"))
		snapshots, _ := filepath.Glob(filepath.Join(dir, "snapshots", "*"))
		return len(segments) == 1 && len(snapshots) == 1
	})
	n.stop()
	if got := len(read(t, start(t, cfg), "k")); got != 4 {
		t.Errorf("%d words after a restart", got)
	}
}
