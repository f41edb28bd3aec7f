package main

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"coordd/internal/wait"
)

// idleGC returns memory to the OS when a busy node goes idle. Otherwise Go keeps about
// twice the live heap for minutes after a bulk load.
type idleGC struct {
	activity    func() uint64 // the commands that were applied or read so far
	reclaimable func() uint64 // bytes that could be given back
	release     func()

	seen    uint64 // activity at the last check
	pending bool   // there was work since the last release
}

const (
	idleInterval   = time.Second
	busyThreshold  = 200     // commands per interval
	minReclaimable = 2 << 20 // bytes that are not worth a collection
)

func newIdleGC(activity func() uint64) *idleGC {
	return &idleGC{activity: activity, reclaimable: reclaimableMemory, release: debug.FreeOSMemory}
}

func (g *idleGC) run(ctx context.Context) { wait.EveryTick(ctx, idleInterval, g.check) }

// check releases memory once after each busy period, if enough is reclaimable.
func (g *idleGC) check() {
	now := g.activity()
	busy := now-g.seen > busyThreshold
	g.seen, g.pending = now, g.pending || busy
	if busy || !g.pending {
		return
	}
	g.pending = false
	if g.reclaimable() > minReclaimable {
		g.release()
	}
}

// reclaimableMemory returns the bytes of garbage and of free pages not yet returned to the
// OS, or 0 if they are too few to pay for marking the live heap.
func reclaimableMemory() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	free, objects, live := s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64()
	reclaimable := free + objects - min(objects, live)
	if reclaimable < min(live/16, 16<<20) {
		return 0
	}
	return reclaimable
}
