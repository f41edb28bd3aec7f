// Package runaway keeps scripts that run into their limits from occupying a group.
//
// A script in the Raft log cannot be stopped: every replica must run it to the same step. So
// after one has failed, the node holds back that script, and all scripts of its connection.
// They run one at a time with pauses between them, until one succeeds or they are killed.
package runaway

import (
	"context"
	"errors"
	"hash/maphash"
	"maps"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// slowAfter is how long a script takes before others notice it.
	slowAfter = 20 * time.Millisecond
	// pauseFactor leaves the group to others for twice as long as a failed script took.
	pauseFactor = 2
	maxPause    = 5 * time.Second
	// rememberFor is how long a failed script is held back.
	rememberFor = time.Minute
	// killGrace is how long a kill applies to the scripts that a connection has sent but
	// the node has not read yet.
	killGrace = time.Second
)

// Reasons for which a script is not run.
var (
	ErrKilled = errors.New("killed")
	ErrBusy   = errors.New("timed out behind other scripts")
)

// Guard is the state of one node. It is safe for concurrent use.
type Guard struct {
	seed maphash.Seed
	turn chan struct{} // full while a held script pauses or runs

	mu       sync.Mutex           // guards all below, and the connections
	failed   map[uint64]time.Time // by hash of the script
	resume   time.Time            // end of the pause
	requests map[*Request]struct{}

	anyFailed atomic.Bool
}

// NewGuard returns a guard that holds nothing back.
func NewGuard() *Guard {
	return &Guard{seed: maphash.MakeSeed(), turn: make(chan struct{}, 1), failed: map[uint64]time.Time{}, requests: map[*Request]struct{}{}}
}

// Conn is the state of one connection. The zero value is ready to use.
type Conn struct {
	failed      atomic.Bool
	killedUpTo  uint64    // the number of the last command that a kill has seen
	killedUntil time.Time // see killGrace
}

// Request is one attempt to run some of a connection's scripts.
type Request struct {
	guard   *Guard
	conn    *Conn
	last    uint64 // the number of the connection's last waiting command
	scripts int    // how many are waiting, including these
	began   time.Time
	hasTurn bool

	// Guarded by guard.mu.
	killed bool
	held   chan struct{} // not nil while it waits for its turn; closed by a kill
}

// Holds reports whether a script, named by its text, digest or function, must await its turn.
func (g *Guard) Holds(c *Conn, script string) bool {
	return c.failed.Load() || g.hasFailed(script)
}

func (g *Guard) hasFailed(script string) bool {
	if !g.anyFailed.Load() {
		return false
	}
	hash := maphash.String(g.seed, script)
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Since(g.failed[hash]) < rememberFor
}

// Begin registers a request, which must be ended. The connection has so many scripts
// waiting, up to the command with the number last.
func (g *Guard) Begin(c *Conn, scripts int, last uint64) *Request {
	r := &Request{guard: g, conn: c, last: last, scripts: scripts, began: time.Now()}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.requests[r] = struct{}{}
	return r
}

// AwaitTurn returns nil when a held script may run. number is that of its command.
func (r *Request) AwaitTurn(ctx context.Context, script string, number uint64) error {
	g, repeated, killed := r.guard, r.guard.hasFailed(script), make(chan struct{})
	g.mu.Lock()
	if number <= r.conn.killedUpTo || repeated && time.Now().Before(r.conn.killedUntil) {
		g.mu.Unlock()
		return ErrKilled
	}
	r.held = killed
	g.mu.Unlock()

	var paused <-chan time.Time
	for turn := g.turn; ; turn = nil {
		select {
		case turn <- struct{}{}:
			r.hasTurn = true
			paused = time.After(g.pauseLeft(r.conn, script))
			continue
		case <-paused:
		case <-killed:
		case <-ctx.Done():
		}
		g.mu.Lock()
		defer g.mu.Unlock()
		r.held, r.began = nil, time.Now()
		switch {
		case r.killed:
			return ErrKilled
		case ctx.Err() != nil:
			return ErrBusy
		}
		return nil
	}
}

// pauseLeft is how long the script whose turn it is has to wait.
func (g *Guard) pauseLeft(c *Conn, script string) time.Duration {
	if !g.Holds(c, script) { // it has succeeded meanwhile
		return 0
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	return time.Until(g.resume)
}

// Failed reports that a script of the request has exceeded a limit.
func (r *Request) Failed(script string) {
	g, took := r.guard, time.Since(r.began)
	if took < slowAfter {
		r.Succeeded(script)
		return
	}
	hash := maphash.String(g.seed, script)
	g.mu.Lock()
	defer g.mu.Unlock()
	g.failed[hash], g.resume = time.Now(), time.Now().Add(min(pauseFactor*took, maxPause))
	g.forgetOld()
	r.conn.failed.Store(true)
}

// Succeeded reports that a script of the request has ended within its limits.
func (r *Request) Succeeded(script string) {
	if !r.hasTurn {
		return
	}
	g := r.guard
	hash := maphash.String(g.seed, script)
	g.mu.Lock()
	defer g.mu.Unlock()
	delete(g.failed, hash)
	g.forgetOld()
	r.conn.failed.Store(false)
}

func (g *Guard) forgetOld() {
	maps.DeleteFunc(g.failed, func(_ uint64, at time.Time) bool { return time.Since(at) >= rememberFor })
	g.anyFailed.Store(len(g.failed) > 0)
}

// End ends the request.
func (r *Request) End() {
	g := r.guard
	g.mu.Lock()
	delete(g.requests, r)
	if r.killed {
		r.conn.killedUpTo, r.conn.killedUntil = r.last, time.Now().Add(killGrace)
	}
	g.mu.Unlock()
	if r.hasTurn {
		<-g.turn
	}
}

// Kill drops the scripts that are held back, and those that will be once a slow request
// has failed. It returns how many scripts wait in these requests, and how many of the
// requests have been sent to the log.
func (g *Guard) Kill() (scripts, logged int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for r := range g.requests {
		switch {
		case r.held != nil && !r.killed:
			close(r.held)
		case r.held == nil && (r.hasTurn || time.Since(r.began) >= slowAfter):
			logged++
		default:
			continue
		}
		r.killed, scripts = true, scripts+r.scripts
	}
	return scripts, logged
}
