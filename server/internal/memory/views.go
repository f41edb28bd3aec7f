package memory

import (
	"context"
	"sync/atomic"
	"time"

	"coordd/internal/wait"
)

// FrozenViews keeps what a snapshot, backup or slot move retains from counting against maxmemory.
// While there is such a view, the heap counts as at most the size of the data plus what it had
// besides the data before.
type FrozenViews struct {
	Exist    func() bool  // must not block
	DataSize func() int64 // may wait for a slow command

	ceiling atomic.Uint64 // 0 if it is unknown
	rest    uint64        // of the live heap, as of the last sample without views
}

// sampleShare limits measuring the data to a part of the time.
const sampleShare = 20

// count returns how much of the live heap counts against limit. One view can retain all the data, and
// the sizing rule has room for that. What several retain beyond it counts.
func (v *FrozenViews) count(live, limit uint64) uint64 {
	if ceiling := v.ceiling.Load(); ceiling > 0 && live > ceiling && v.Exist() {
		return live - min(live-ceiling, limit)
	}
	return live
}

// run samples the live heap after each signal, until ctx ends.
func (v *FrozenViews) run(ctx context.Context, collected wait.Signal, live func() uint64) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-collected:
		}
		began := time.Now()
		v.sample(live)
		wait.Sleep(ctx, min(sampleShare*time.Since(began), minGCInterval))
	}
}

func (v *FrozenViews) sample(live func() uint64) {
	existed, heap := v.Exist(), live() // in this order, since a GC ends the views
	data := uint64(v.DataSize())
	if !existed && !v.Exist() || v.ceiling.Load() == 0 {
		v.rest = heap - min(heap, data)
	}
	v.ceiling.Store(max(data+v.rest, EmptyNode))
}
