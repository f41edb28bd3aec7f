package compaction

import (
	"time"

	"coordd/raftfsm/internal/fsm"
)

const (
	shrinkInterval   = 3 * time.Second
	minShrinkBytes   = 8 << 20  // of all groups together; less is not worth their snapshots
	minMeasuredBytes = 64 << 10 // so that a measurement can be corrected by a factor
)

// shrinkDetector notices that most of the data of some groups has been deleted. That takes few entries, so no
// snapshot may follow for a long time. It adds up their losses, because a deletion is spread over the groups.
type shrinkDetector struct {
	next time.Time // of a check
}

// check marks the groups whose data has halved as due, once they have lost enough and their data has stopped falling.
func (d *shrinkDetector) check(now time.Time, groups []*groupData) {
	if now.Before(d.next) {
		return
	}
	d.next = now.Add(shrinkInterval)
	var peak, before, size int64
	for _, g := range groups {
		if g.halved() {
			peak += g.peak
			before += g.checked
			size += g.size
		}
		g.checked = g.size
	}
	if falling := size < before-before/8; falling || peak-size < minShrinkBytes {
		return
	}
	for _, g := range groups {
		g.due = g.due || g.halved()
	}
}

// groupData follows the size of one group's data in memory.
type groupData struct {
	peak, size int64   // the peak since the last reset
	checked    int64   // size, at the detector's last check
	measured   int64   // size before its correction; 0 until the first measurement
	correction float64 // if above 1, how much too low a snapshot has shown the measurements to be
	due        bool    // for a snapshot that frees space
}

// observe takes the latest measurement, if there is one.
func (g *groupData) observe(b fsm.Backlog, measured int64, ok bool) {
	if ok {
		g.measured = max(measured, minMeasuredBytes)
		g.size = int64(float64(g.measured) * max(g.correction, 1))
	}
	g.peak = max(g.peak, g.size, sizeInSnapshot(b)) // measurements can miss the peak
	g.due = g.due && g.halved()
}

func (g *groupData) halved() bool { return g.measured > 0 && g.size < g.peak/2 }

// reset follows the snapshot, with the backlog after it. Measurements are estimates.
// If the snapshot is still large, they are too low, and must not call for another.
func (g *groupData) reset(b fsm.Backlog) {
	g.size = max(g.measured, sizeInSnapshot(b))
	g.peak, g.correction = g.size, float64(g.size)/float64(g.measured)
}

// sizeInSnapshot returns about how much memory the data of the last snapshot takes. Data that takes
// a third as much is still above half of that.
func sizeInSnapshot(b fsm.Backlog) int64 { return b.StateBytes * 2 / 3 }
