package memory

import (
	"context"
	"time"

	"coordd/internal/wait"
)

const (
	reclaimInterval = 5 * time.Second
	// A GC is worth its cost if it can free leastReclaim bytes, and one part in reclaimShare of the heap.
	leastReclaim = 8 << 20
	reclaimShare = 4
	// maxReclaims lasts for the two minutes after which Go collects by itself.
	maxReclaims = 12
)

// Reclaimer returns the memory of deleted data to the OS. Go collects when the heap grows, so on a quiet
// node it would keep that memory for minutes.
//
// A snapshot, backup or slow read can still hold the data at the first attempt. So the Reclaimer tries again
// for a while, and then takes what remains to be in use.
type Reclaimer struct {
	dataSize func() int64
	release  func()
	read     func() heap

	cycles   int64 // of the GC, at the last check
	held     int64 // the heap that the last GC left, or the largest size of the data since
	usual    int64 // how much more than the data the heap holds for other purposes
	attempts int   // in a row that left a surplus
}

// NewReclaimer returns a Reclaimer. dataSize must not block. release forces a GC and returns the free memory.
func NewReclaimer(dataSize func() int64, release func()) *Reclaimer {
	return &Reclaimer{dataSize: dataSize, release: release, read: readHeap}
}

// Run checks periodically until ctx ends.
func (r *Reclaimer) Run(ctx context.Context) { wait.EveryTick(ctx, reclaimInterval, r.check) }

func (r *Reclaimer) check() {
	h, data := r.read(), r.dataSize()
	if h.cycles != r.cycles { // the GC may be running often enough by itself
		r.cycles, r.held = h.cycles, max(h.live+h.free, data)
		return
	}
	r.held = max(r.held, data)
	surplus := r.held - data
	r.usual = min(r.usual, surplus)
	switch {
	case surplus-r.usual < max(r.held/reclaimShare, leastReclaim):
		r.attempts = 0
	case r.attempts == maxReclaims:
		r.usual, r.attempts = surplus, 0
	default:
		r.attempts++
		r.release()
	}
}
