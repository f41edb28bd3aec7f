package compaction

import (
	"time"

	"coordd/raftfsm/internal/fsm"
)

const (
	shrinkInterval   = 3 * time.Second
	minShrinkBytes   = 32 << 20 // less is not worth a snapshot
	minMeasuredBytes = 1 << 20  // so that a measurement can be corrected by a factor
)

// shrinkDetector notices that most of a group's data has been deleted. That takes few entries, so no
// snapshot may follow for a long time.
type shrinkDetector struct {
	next       time.Time // of a measurement
	peak, size int64     // of the data in memory; the peak since the last reset
	measured   int64     // size before its correction
	correction float64   // if above 1, how much too low a snapshot has shown the measurements to be
}

// shrank measures the data at times, and reports whether it has halved and stopped falling.
func (d *shrinkDetector) shrank(now time.Time, b fsm.Backlog, measure func() (bytes int64, ok bool)) bool {
	d.peak = max(d.peak, sizeInSnapshot(b)) // measurements can miss the peak
	if now.Before(d.next) || max(d.peak, b.StateBytes+b.Bytes) < minShrinkBytes {
		return false
	}
	d.next = now.Add(shrinkInterval)
	measured, ok := measure()
	if !ok {
		return false
	}
	d.measured = max(measured, minMeasuredBytes)
	size := int64(float64(d.measured) * max(d.correction, 1))
	falling := size < d.size-d.size/8
	d.peak, d.size = max(d.peak, size), size
	return !falling && size < d.peak/2 && d.peak-size >= minShrinkBytes
}

// reset follows the snapshot, with the backlog after it. Measurements are estimates from samples.
// If the snapshot is still large, they are too low, and must not call for another.
func (d *shrinkDetector) reset(b fsm.Backlog) {
	d.size = max(d.measured, sizeInSnapshot(b))
	d.peak, d.correction = d.size, float64(d.size)/float64(d.measured)
}

// sizeInSnapshot returns about how much memory the data of the last snapshot takes. Data that takes
// a third as much is still above half of that.
func sizeInSnapshot(b fsm.Backlog) int64 { return b.StateBytes * 2 / 3 }
