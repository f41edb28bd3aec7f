package compaction

import (
	"slices"
	"testing"
	"time"

	"coordd/raftfsm/internal/fsm"
)

// shrinkRig is a detector with groups whose snapshots are taken at once.
type shrinkRig struct {
	detector  shrinkDetector
	now       time.Time
	groups    []*groupData
	snapshots []int64 // their bytes
}

func newShrinkRig(groups int, snapshotBytes int64) *shrinkRig {
	r := &shrinkRig{now: time.Now()}
	for range groups {
		r.groups, r.snapshots = append(r.groups, new(groupData)), append(r.snapshots, snapshotBytes)
	}
	return r
}

func (r *shrinkRig) observe(measured func(group int) int64) {
	for i, g := range r.groups {
		g.observe(fsm.Backlog{StateBytes: r.snapshots[i]}, measured(i), true)
	}
}

// check returns how many groups take a snapshot, of their actual size.
func (r *shrinkRig) check(measured, actual func(group int) int64) (taken int) {
	r.now = r.now.Add(shrinkInterval)
	r.observe(measured)
	r.detector.check(r.now, r.groups)
	for i, g := range r.groups {
		if g.due {
			g.due = false
			taken++
			r.snapshots[i] = actual(i)
			g.reset(fsm.Backlog{StateBytes: r.snapshots[i]})
		}
	}
	return taken
}

func each(bytes int64) func(int) int64 { return func(int) int64 { return bytes } }

func TestShrinkDetectorWithAnyNumberOfGroups(t *testing.T) {
	for name, c := range map[string]struct {
		snapshot int64
		sizes    []int64 // of all groups in MB, at each check
		want     []int   // the checks that call for snapshots
	}{
		"flush":             {300, []int64{400, 0, 0, 0}, []int{2}},
		"no snapshot yet":   {0, []int64{20, 0, 0, 0}, []int{2}},
		"slow deletion":     {300, []int64{400, 300, 190, 100, 95, 95}, []int{4}},
		"twice":             {300, []int64{400, 150, 150, 150, 10, 10}, []int{2, 5}},
		"before a restart":  {300, []int64{10, 10}, []int{0}},
		"less than half":    {300, []int64{400, 210, 210}, nil},
		"dense in memory":   {300, []int64{125, 125}, nil},
		"too little to win": {5, []int64{7, 0, 0}, nil},
	} {
		for _, groups := range []int64{1, 4, 64} {
			r := newShrinkRig(int(groups), c.snapshot*mb/groups)
			var got []int
			for i, size := range c.sizes {
				if taken := r.check(each(size*mb/groups), each(size*mb/groups)); taken == int(groups) {
					got = append(got, i)
				} else if taken > 0 {
					t.Errorf("%s: %d of %d groups take a snapshot", name, taken, groups)
				}
			}
			if !slices.Equal(got, c.want) {
				t.Errorf("%s, %d groups: snapshots at %v, want %v", name, groups, got, c.want)
			}
		}
	}
}

func TestShrinkDetectorLeavesOtherGroupsAlone(t *testing.T) {
	r := newShrinkRig(16, 30*mb)
	r.check(each(40*mb), nil)
	firstIsEmpty := func(group int) int64 { return int64(min(group, 1)) * 40 * mb }
	if taken := r.check(firstIsEmpty, firstIsEmpty) + r.check(firstIsEmpty, firstIsEmpty); taken != 1 {
		t.Errorf("%d snapshots", taken)
	}
}

// An ordinary snapshot after the deletion leaves the large one before it, and its log.
func TestShrinkDetectorRemembersALargeSnapshot(t *testing.T) {
	r := newShrinkRig(1, 0)
	r.groups[0].observe(fsm.Backlog{StateBytes: 300 * mb}, 0, false)
	if r.check(each(0), each(0)) == 0 {
		t.Error("no snapshot follows")
	}
}

func TestShrinkDetectorRemembersAPeakBetweenChecks(t *testing.T) {
	r := newShrinkRig(1, 0)
	r.observe(each(50 * mb))
	if r.check(each(0), each(0)) == 0 {
		t.Error("no snapshot follows")
	}
}

// However wrong the measurements are, constant data costs at most one snapshot, and its deletion is noticed.
func TestShrinkDetectorSurvivesWrongMeasurements(t *testing.T) {
	for _, measured := range []int64{0, 5, 60, 99, 101, 300, 3000} {
		r := newShrinkRig(1, 300*mb)
		snapshots := func(size int64) (n int) {
			for range 20 {
				n += r.check(each(size*mb), each(300*mb))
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
