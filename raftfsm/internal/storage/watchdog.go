package storage

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// watchdog detects an operation that exceeds stallLimit. It counts many short timers, because
// a single one would fire as soon as a paused process or machine resumes, before the disk has
// had a chance to respond.
type watchdog struct {
	start       timerFunc
	descriptors *Descriptors // waiting for one is no fault of the disk
	hung        func()

	mu   sync.Mutex // guards all below
	left int        // steps after the current one
	over bool
	end  func() bool // stops the current timer
}

const stallSteps = 20

// timerFunc calls f after d, unless it is stopped before.
type timerFunc func(d time.Duration, f func()) (stop func() bool)

func realTimer(d time.Duration, f func()) func() bool { return time.AfterFunc(d, f).Stop }

// startWatchdog calls hung once, on a goroutine of its own, unless stop is called in time.
func startWatchdog(start timerFunc, descriptors *Descriptors, hung func()) *watchdog {
	w := &watchdog{start: start, descriptors: descriptors, hung: hung, left: stallSteps}
	w.step()
	return w
}

// step starts the next timer. The last one calls hung.
func (w *watchdog) step() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.over {
		return
	}
	if w.left < stallSteps && w.descriptors.Shortage() != nil {
		w.left = stallSteps
	}
	w.left--
	next := w.step
	if w.left == 0 {
		next = w.hung
	}
	w.end = w.start(stallLimit/stallSteps, next)
}

func (w *watchdog) stop() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.over = true
	w.end()
}

// minDiskRate is the slowest write rate, in bytes per second, that is not a stall.
const minDiskRate = 8 << 20

// WriteTime returns the extra time that a healthy disk may need for so many bytes.
func WriteTime(bytes int) time.Duration { return time.Duration(bytes) * time.Second / minDiskRate }

// DataSize returns the total payload of entries in bytes.
func DataSize(entries []*raft.Log) (bytes int) {
	for _, e := range entries {
		bytes += len(e.Data)
	}
	return bytes
}
