package compaction

import (
	"time"

	"coordd/raftfsm/internal/fsm"
)

const (
	shrinkInterval = 3 * time.Second
	minShrinkBytes = 32 << 20 // less is not worth a snapshot
)

// shrinkDetector notices that most of a group's data has been deleted. That takes few entries, so no
// snapshot may follow for a long time.
type shrinkDetector struct {
	next       time.Time // of a measurement
	peak, size int64     // of the data in memory; the peak since the last reset
}

// shrank measures the data at times, and reports whether it has halved and stopped falling.
func (d *shrinkDetector) shrank(now time.Time, b fsm.Backlog, measure func() (bytes int64, ok bool)) bool {
	// Measurements can miss the peak. Data takes at most three times as much in a snapshot as in memory.
	d.peak = max(d.peak, b.StateBytes*2/3)
	if now.Before(d.next) || max(d.peak, b.StateBytes+b.Bytes) < minShrinkBytes {
		return false
	}
	d.next = now.Add(shrinkInterval)
	size, ok := measure()
	if !ok {
		return false
	}
	falling := size < d.size-d.size/8
	d.peak, d.size = max(d.peak, size), size
	return !falling && size < d.peak/2 && d.peak-size >= minShrinkBytes
}

// reset follows the snapshot.
func (d *shrinkDetector) reset() { d.peak = d.size }
