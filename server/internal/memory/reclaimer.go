package memory

import (
	"context"
	"time"

	"coordd/internal/wait"
)

const (
	reclaimInterval = time.Second

	// A node is busy while it does more than busyThreshold commands between two checks. Afterwards, a GC
	// is worth its cost if it can free leastGarbageAfterWork bytes, and one part in workShare of the live
	// heap or ampleGarbageAfterWork bytes.
	busyThreshold         = 200
	leastGarbageAfterWork = 2 << 20
	ampleGarbageAfterWork = 16 << 20
	workShare             = 16

	// Every checksPerAttempt checks, a GC is worth its cost if deleted data takes leastReclaim bytes, and
	// one part in reclaimShare of the heap.
	checksPerAttempt = 5
	leastReclaim     = 8 << 20
	reclaimShare     = 4
	// maxReclaims lasts for the two minutes after which Go collects by itself.
	maxReclaims = 12
)

// Reclaimer returns memory to the OS: the garbage of a busy period once it ends, and the memory of deleted
// data. Go collects when the heap grows, so on a quiet node it would keep both for minutes.
//
// A snapshot, backup or slow read can still hold deleted data at the first attempt. So the Reclaimer tries
// again for a while, and then takes what remains to be in use.
type Reclaimer struct {
	cfg  ReclaimerConfig
	read func() heap

	checks   int
	activity uint64 // at the last check
	wasBusy  bool   // before the last check

	cycles   int64 // of the GC, at the last attempt
	held     int64 // the heap that the last GC left, or the largest size of the data since
	usual    int64 // how much more than the data the heap holds for other purposes
	attempts int   // in a row that left a surplus
}

// ReclaimerConfig is what a Reclaimer needs from its node.
type ReclaimerConfig struct {
	// Activity counts the commands that the node has applied or served.
	Activity func() uint64
	// DataSize must not block. It is nil if the heap does not follow the size of the data.
	DataSize func() int64
	// Release forces a GC and returns the free memory.
	Release func()
}

// NewReclaimer returns a Reclaimer that has not started.
func NewReclaimer(cfg ReclaimerConfig) *Reclaimer { return &Reclaimer{cfg: cfg, read: readHeap} }

// Run checks periodically until ctx ends.
func (r *Reclaimer) Run(ctx context.Context) { wait.EveryTick(ctx, reclaimInterval, r.check) }

func (r *Reclaimer) check() {
	r.reclaimAfterWork()
	r.checks++
	if r.cfg.DataSize != nil && r.checks%checksPerAttempt == 0 {
		r.reclaimDeleted()
	}
}

func (r *Reclaimer) reclaimAfterWork() {
	activity := r.cfg.Activity()
	isBusy := activity-r.activity > busyThreshold
	wentIdle := r.wasBusy && !isBusy
	r.activity, r.wasBusy = activity, isBusy
	if !wentIdle {
		return
	}
	h := r.read()
	if h.garbage+h.free > max(leastGarbageAfterWork, min(h.live/workShare, ampleGarbageAfterWork)) {
		r.cfg.Release()
	}
}

func (r *Reclaimer) reclaimDeleted() {
	h, data := r.read(), r.cfg.DataSize()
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
		r.cfg.Release()
	}
}
