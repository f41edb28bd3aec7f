package transport

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
)

// Raft has two goroutines for each follower, which send a request every 50 to 100 ms. CommitTimeout
// cannot be reloaded, and a longer HeartbeatTimeout would still have to fit the fixed LeaderLeaseTimeout.
// So the transport holds them back, and lets those of all groups go together. Followers need not know.

const (
	heartbeatsPerTimeout = 4
	repeatInterval       = time.Second // between two requests with the same commit index
)

// idleGate delays the requests that bring no news.
type idleGate struct {
	interval time.Duration // between heartbeats
	log      Log
	closed   <-chan struct{}
	appended wait.Broadcast

	mu  sync.Mutex                  // guards due
	due map[raft.ServerID]time.Time // the next heartbeat to each follower
}

func newIdleGate(cfg Config) *idleGate {
	return &idleGate{interval: cfg.HeartbeatTimeout / heartbeatsPerTimeout, log: cfg.Log, closed: cfg.Closed, due: map[raft.ServerID]time.Time{}}
}

// holdHeartbeat returns when a heartbeat is due. The interval counts from when the last one left,
// so a slow link adds nothing to it.
func (g *idleGate) holdHeartbeat(id raft.ServerID) {
	g.mu.Lock()
	due := g.due[id]
	g.mu.Unlock()
	select {
	case <-time.After(time.Until(due)):
	case <-g.closed:
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	maps.DeleteFunc(g.due, func(_ raft.ServerID, at time.Time) bool { return time.Since(at) > time.Hour })
	g.due[id] = time.Now().Add(wait.UntilTick(g.interval))
}

// holdPipeline returns when the log has an entry after index, at the deadline, or when cancel is closed.
func (g *idleGate) holdPipeline(index uint64, deadline time.Time, cancel <-chan struct{}) {
	appended := g.appended.Next()
	if last, err := g.log.LastIndex(); err != nil || last > index {
		return
	}
	select {
	case <-appended:
	case <-time.After(time.Until(deadline)):
	case <-cancel:
	case <-g.closed:
	}
}

// Appended must be called after entries were added to Config.Log.
func (t *Transport) Appended() { t.idleGate.appended.Notify() }
