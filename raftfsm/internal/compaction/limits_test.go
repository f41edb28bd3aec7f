package compaction

import (
	"slices"
	"testing"
	"time"

	"coordd/raftfsm/internal/fsm"
)

const mb = 1 << 20

var defaults = Limits{Entries: 16384, Bytes: 64 * mb, ScaleEntries: true, ScaleBytes: true, ApplyTime: 5 * time.Second}

// firstDue applies entries of one size until a snapshot is due.
func firstDue(l Limits, b fsm.Backlog, size int64, groups int) fsm.Backlog {
	for !l.due(b, groups) {
		b.Entries, b.Bytes = b.Entries+1, b.Bytes+size
	}
	return b
}

// A snapshot waits until the log is as large as the state, unless a start would then be slow.
func TestScaledLimitsBoundDiskTrafficAndRestarts(t *testing.T) {
	for _, state := range []int64{0, mb, 60 * mb, 500 * mb, 4000 * mb} {
		for _, size := range []int64{60, 250, 10_000, mb} {
			for _, groups := range []int{1, 16} {
				for _, perByte := range []time.Duration{2, 18} { // to load large and small values
					load := time.Duration(state) * perByte
					b := firstDue(defaults, fsm.Backlog{StateBytes: state, LoadTime: load}, size, groups)
					minimum := min(defaults.Entries*size, defaults.Bytes)
					spare := 2*load + defaults.ApplyTime/time.Duration(groups)
					start := replayTime(b) + time.Duration(defaults.trailing(b, groups))*entryVerifyTime
					switch {
					case b.Bytes < minimum || b.Bytes > max(state, minimum)+size:
						t.Errorf("%d groups, %+v: the log has the wrong size", groups, b)
					case b.Bytes < state && replayTime(b) < 2*load:
						t.Errorf("%d groups, %+v: the snapshot is early", groups, b)
					case b.Bytes > minimum+size && start > spare+load/3:
						t.Errorf("%d groups, %+v: a start spends %v on the log", groups, b, start)
					}
				}
			}
		}
	}
}

func TestThresholdsThatWereSetDoNotScale(t *testing.T) {
	large := fsm.Backlog{StateBytes: 4000 * mb, LoadTime: time.Minute}
	entries, bytes := defaults, defaults
	entries.Entries, entries.ScaleEntries, bytes.Bytes, bytes.ScaleBytes = 100, false, 10_000, false
	for _, l := range []Limits{entries, bytes} {
		if b := firstDue(l, large, 100, 1); b.Entries != 100 || l.trailing(b, 1) > 100 {
			t.Errorf("%+v: due after %d entries, of which it keeps %d", l, b.Entries, l.trailing(b, 1))
		}
	}
}

func TestTheLogCoversFiveMinutesOfAFollowersAbsence(t *testing.T) {
	const missed, size = 5 * 60 * 400, 250
	for _, state := range []int64{50 * mb, 500 * mb} {
		for _, entries := range []int64{10, missed, 10 * missed} { // since the last snapshot, as SAVE can come at any time
			b := fsm.Backlog{Entries: entries, Bytes: entries * size, StateBytes: state, LoadTime: time.Duration(state)}
			if kept := defaults.trailing(b, 1); kept < missed || kept*size > state {
				t.Errorf("%+v: %d entries are kept", b, kept)
			}
		}
	}
}

func TestShrinkDetector(t *testing.T) {
	for name, c := range map[string]struct {
		snapshot int64
		sizes    []int64 // in MB, at each check
		want     []int   // the checks that call for a snapshot
	}{
		"flush":             {300, []int64{400, 0, 0, 0}, []int{2}},
		"slow deletion":     {300, []int64{400, 300, 190, 100, 95, 95}, []int{4}},
		"twice":             {300, []int64{400, 150, 150, 150, 10, 10}, []int{2, 5}},
		"before a restart":  {300, []int64{10, 10}, []int{0}},
		"less than half":    {300, []int64{400, 210, 210}, nil},
		"dense in memory":   {300, []int64{125, 125}, nil},
		"too little to win": {25, []int64{30, 0, 0}, nil},
	} {
		var d shrinkDetector
		var got []int
		b, now := fsm.Backlog{StateBytes: c.snapshot * mb, Bytes: 10 * mb}, time.Now()
		for i, size := range c.sizes {
			if d.shrank(now, b, func() (int64, bool) { return size * mb, true }) {
				got, b = append(got, i), fsm.Backlog{StateBytes: size * mb}
				d.reset(b)
			}
			d.shrank(now.Add(time.Second), b, nil) // too early to measure
			now = now.Add(shrinkInterval)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: snapshots at %v, want %v", name, got, c.want)
		}
	}
}

// An ordinary snapshot after the deletion leaves the large one before it, and its log.
func TestShrinkDetectorRemembersALargeSnapshot(t *testing.T) {
	var d shrinkDetector
	now := time.Now()
	d.shrank(now, fsm.Backlog{StateBytes: 300 * mb}, func() (int64, bool) { return 0, false })
	if !d.shrank(now.Add(shrinkInterval), fsm.Backlog{}, func() (int64, bool) { return 0, true }) {
		t.Error("no snapshot follows")
	}
}

// However wrong the measurements are, constant data costs at most one snapshot, and its deletion is noticed.
func TestShrinkDetectorSurvivesWrongMeasurements(t *testing.T) {
	for _, measured := range []int64{0, 5, 60, 99, 101, 300, 3000} {
		var d shrinkDetector
		b, now := fsm.Backlog{StateBytes: 300 * mb}, time.Now()
		snapshots := func(size int64) (n int) {
			for range 20 {
				if now = now.Add(shrinkInterval); d.shrank(now, b, func() (int64, bool) { return size * mb, true }) {
					n++
					d.reset(b)
				}
			}
			return n
		}
		if n := snapshots(measured); n > 1 {
			t.Errorf("%d MB measured: %d snapshots of constant data", measured, n)
		}
		if measured > 0 && snapshots(0) == 0 {
			t.Errorf("%d MB measured: no snapshot follows the deletion", measured)
		}
	}
}
