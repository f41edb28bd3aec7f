package compaction

import (
	"testing"
	"time"

	"coordd/raftfsm/internal/entry"
	"coordd/raftfsm/internal/fsm"
	"coordd/raftfsm/internal/replica/replicatest"
)

func TestAssessDisk(t *testing.T) {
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

func TestNoSnapshotTakesLongerThanTheReplayThatItSaves(t *testing.T) {
	for work, want := range map[time.Duration]bool{6 * time.Second: false, 8 * time.Second: true} {
		if got := replayExceeds(fsm.Backlog{Work: work, StateBytes: 7 * snapshotRate}, 5*time.Second); got != want {
			t.Errorf("after %v of work: %v", work, got)
		}
	}
}

func TestASnapshotFollowsEnoughEntries(t *testing.T) {
	replicatest.Run(t, 1, nil, func(t *testing.T, nodes []*replicatest.Node) {
		r := nodes[0].Replica
		s := NewSnapshotter(r, Limits{Entries: r.Backlog().Entries + 2, Bytes: 1 << 20}, &DiskMonitor{})
		r.Go(s.Run)
		for want := range 2 {
			err := r.Commit(entry.Tick, r.Clock.Now(), 0)
			s.Applied()
			time.Sleep(time.Second)
			if list, _ := r.Snapshots.List(); err != nil || len(list) != want {
				t.Errorf("%d snapshots, want %d; error %v", len(list), want, err)
			}
		}
	})
}
