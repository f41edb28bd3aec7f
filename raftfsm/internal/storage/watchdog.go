package storage

import (
	"sync"
	"time"

	"github.com/hashicorp/raft"
)

// watchdog notices that something takes longer than stallLimit. It waits for that in
// many steps: when this process, or the whole machine, was stopped for long and goes on,
// one timer is over at once, and that is no proof against a disk that has not had its
// chance yet. It may be stopped again soon.
type watchdog struct {
	start timerFunc
	hung  func()

	mu   sync.Mutex // guards all below
	left int        // steps after the one that runs
	over bool
	end  func() bool // stops the timer that runs
}

const stallSteps = 20

// timerFunc calls f after d, unless it is stopped before.
type timerFunc func(d time.Duration, f func()) (stop func() bool)

func realTimer(d time.Duration, f func()) func() bool { return time.AfterFunc(d, f).Stop }

// startWatchdog calls hung once, on a goroutine of its own, unless stop is called in time.
func startWatchdog(start timerFunc, hung func()) *watchdog {
	w := &watchdog{start: start, hung: hung, left: stallSteps}
	w.step()
	return w
}

// step begins the next step. When the last one is over, something has hung.
func (w *watchdog) step() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.over {
		return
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
