package transport

import (
	"maps"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"coordd/internal/wait"
)

// Raft has two goroutines for each follower, which wake every 50 to 100 ms. CommitTimeout cannot
// be reloaded, and a longer HeartbeatTimeout would still have to fit the fixed LeaderLeaseTimeout.
// In an idle group the transport therefore holds these goroutines back. Followers need not know.

const (
	idleHeartbeats     = 3           // per heartbeat timeout
	idleCommitInterval = time.Second // between two repetitions of the commit index
)

// idleGate delays the requests of an idle group that bring no news.
type idleGate struct {
	idle     func() bool   // may be nil
	interval time.Duration // between heartbeats
	log      Log
	closed   <-chan struct{}

	mu       sync.Mutex                  // guards all below
	due      map[raft.ServerID]time.Time // the next heartbeat to each follower
	appended chan struct{}               // closed by the next append; nil if nothing waits for it
}

func newIdleGate(cfg Config) *idleGate {
	return &idleGate{
		idle: cfg.Idle, interval: cfg.HeartbeatTimeout / idleHeartbeats, log: cfg.Log, closed: cfg.Closed,
		due: map[raft.ServerID]time.Time{},
	}
}

func (g *idleGate) isIdle() bool { return g.idle != nil && g.idle() }

// holdHeartbeat returns when a heartbeat is due. The interval counts from when the last one left,
// so a slow link adds nothing to it.
func (g *idleGate) holdHeartbeat(id raft.ServerID) {
	if !g.isIdle() {
		return
	}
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

// holdPipeline follows a request without entries. If that told the follower that the whole log is
// committed, it returns when the log grows, the request should be repeated, or cancel is closed.
func (g *idleGate) holdPipeline(req *raft.AppendEntriesRequest, cancel <-chan struct{}) {
	if !g.isIdle() || req.LeaderCommitIndex != req.PrevLogEntry {
		return
	}
	g.mu.Lock()
	if g.appended == nil {
		g.appended = make(chan struct{})
	}
	appended := g.appended
	g.mu.Unlock()
	if last, err := g.log.LastIndex(); err != nil || last > req.PrevLogEntry {
		return
	}
	select {
	case <-appended:
	case <-time.After(wait.UntilTick(idleCommitInterval)):
	case <-cancel:
	case <-g.closed:
	}
}

// Appended must be called after entries were added to Config.Log.
func (t *Transport) Appended() {
	g := t.idleGate
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.appended != nil {
		close(g.appended)
		g.appended = nil
	}
}
