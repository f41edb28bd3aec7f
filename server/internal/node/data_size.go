package node

import (
	"context"
	"time"

	"coordd/frontend/evict"
	"coordd/internal/wait"
)

const (
	// measureShare limits the periodic measurement of the data to one part in so many of the time.
	measureShare    = 100
	maxMeasurePause = 3 * time.Second
	measureTimeout  = time.Second
)

// usedMemory returns what counts against maxmemory, as of the last measurement. It does not block.
func (n *Node) usedMemory() int64 {
	if n.evictor.Enabled() {
		return n.evictor.LastUsed()
	}
	return max(n.evictor.LastUsed(), evict.EmptyNode)
}

// measureNow updates usedMemory, unless a slow command holds up the measurement, as during a replay of the log.
func (n *Node) measureNow() {
	done := make(chan struct{})
	go func() { // ends soon after that command
		defer close(done)
		n.evictor.Used()
	}()
	select {
	case <-done:
	case <-time.After(measureTimeout):
	}
}

// measureData keeps the size of the data recent until ctx ends. The evictor measures it only when the
// limit requires that.
func (n *Node) measureData(ctx context.Context) {
	var next time.Time
	wait.EveryTick(ctx, wait.Tick, func() {
		if began := time.Now(); !began.Before(next) {
			n.evictor.Used()
			next = began.Add(min(measureShare*time.Since(began), maxMeasurePause))
		}
	})
}

// logFullness logs when a node that does not evict begins or ceases to refuse writes, until ctx ends.
func (n *Node) logFullness(ctx context.Context) {
	wasFull := false
	wait.EveryTick(ctx, wait.Tick, func() {
		full := !n.evictor.Enabled() && n.evictor.DataFull()
		if full == wasFull {
			return
		}
		wasFull = full
		message := "memory use is below maxmemory, accepting all writes"
		if full {
			message = "maxmemory exceeded, rejecting writes that use more memory"
		}
		n.log.Warn(message, "used", n.usedMemory(), "maxmemory", n.live.Int("maxmemory"))
	})
}
