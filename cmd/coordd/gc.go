package main

import (
	"context"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// idleGC gives memory back to the system when the work is done. Go's collector lets
// garbage grow to the size of what is in use before it looks, and keeps the room for
// minutes after it: a node that was filled holds twice what it needs until then.
type idleGC struct {
	activity    func() uint64 // the commands that were applied or read so far
	reclaimable func() uint64 // bytes that could be given back
	release     func()

	seen    uint64 // entries at the last look
	pending bool   // there was work since the last release
}

const (
	idleInterval   = time.Second
	busyThreshold  = 200      // commands between two looks: with more, the node is at work
	minReclaimable = 16 << 20 // bytes that are not worth a collection
)

func newIdleGC(activity func() uint64) *idleGC {
	return &idleGC{activity: activity, reclaimable: reclaimableMemory, release: debug.FreeOSMemory}
}

func (g *idleGC) run(ctx context.Context) {
	for range time.Tick(idleInterval) {
		if ctx.Err() != nil {
			return
		}
		g.check()
	}
}

// check releases memory when there has been work, there is none now, and it is worth it.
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

// reclaimableMemory is the garbage of the heap, and what was garbage and is still kept.
func reclaimableMemory() uint64 {
	s := []metrics.Sample{{Name: "/memory/classes/heap/free:bytes"}, {Name: "/memory/classes/heap/objects:bytes"}, {Name: "/gc/heap/live:bytes"}}
	metrics.Read(s)
	free, objects, live := s[0].Value.Uint64(), s[1].Value.Uint64(), s[2].Value.Uint64()
	return free + objects - min(objects, live)
}
