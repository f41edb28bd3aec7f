package resp

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"
)

// Input that is buffered or being served counts against a budget that all connections share.
// Requests that fit into a pool run side by side. One more at a time may use the whole
// Server.RequestMemory, so connections that hold a part of a request and wait for more cannot
// deadlock. The others are not read until it is their turn.

const (
	// smallRequest is how many bytes of input a connection may hold outside the budget.
	smallRequest = maxBatchedRead
	// argCost is the memory that parsing takes for each argument, in bytes.
	argCost = 40
	// poolDivisor gives the size of the pool as a part of Server.RequestMemory.
	poolDivisor = 4

	// While the budget is contended, a holder is disconnected if its client makes no progress for
	// stallSweeps intervals. Counting them keeps a pause of this process from looking like a stall.
	sweepInterval = time.Second
	stallSweeps   = 3
)

// ErrRequestTooLarge is the reply to a request that exceeds Server.RequestMemory.
var ErrRequestTooLarge = errors.New("OOM the request is larger than 'request-max-memory' allows; it was not run")

// BudgetSession is a Session that wants to know how the input budget affects its connection.
type BudgetSession interface {
	Session
	// Discarded takes the place of Serve for a command that was too large to be buffered. It
	// must reply with ErrRequestTooLarge.
	Discarded()
	// Suspend must call wait, during which the connection is not read.
	Suspend(wait func())
}

// budget is the input memory of a Server.
type budget struct {
	server    *Server
	contended atomic.Bool  // the pool is full, or somebody waits
	ahead     atomic.Int64 // bytes that all connections have read ahead
	sweeping  atomic.Bool  // a sweep is scheduled

	mu        sync.Mutex // guards all below, and changes of a claim's bytes
	pooled    int
	exclusive *claim   // its bytes are not in the pool; may be nil
	waiters   []*claim // oldest first
}

// claim is one connection's part of the budget.
type claim struct {
	bytes   atomic.Int64
	wanted  int           // while it waits
	granted chan struct{} // nil unless it waits

	// These belong to the connection's owner.
	retained int // see Conn.Retain
	admitted int // how many of bytes it has waited for
	commands int // its part of Server.crowding

	progress atomic.Uint64 // counts what the client has sent and taken
	seen     uint64        // by the last sweep
	stalls   int           // sweeps in a row without progress
}

func (cl *claim) size() int { return int(cl.bytes.Load()) }

// set changes a claim without waiting: it shrinks, or the bytes are in memory already.
func (b *budget) set(cl *claim, bytes int) {
	if bytes <= smallRequest {
		bytes = 0
	}
	if cl.admitted = min(cl.admitted, bytes); bytes == cl.size() {
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.exclusive == cl && (bytes == 0 || b.pooled+bytes <= b.poolSize()) {
		b.exclusive = nil
		cl.bytes.Store(0)
	}
	b.resize(cl, bytes)
	b.admit()
}

// request grows a claim. It returns nil, or a channel that is closed once that has happened.
func (b *budget) request(cl *claim, bytes int) <-chan struct{} {
	b.mu.Lock()
	defer b.mu.Unlock()
	if !b.tryGrant(cl, bytes) {
		cl.wanted, cl.granted = bytes, make(chan struct{})
		b.waiters = append(b.waiters, cl)
	}
	b.noteContention()
	return cl.granted
}

// The following methods are called with mu held.

func (b *budget) poolSize() int { return b.server.RequestMemory() / poolDivisor }

func (b *budget) resize(cl *claim, bytes int) {
	if b.exclusive != cl {
		b.pooled += bytes - cl.size()
	}
	cl.bytes.Store(int64(bytes))
}

func (b *budget) tryGrant(cl *claim, bytes int) bool {
	switch {
	case b.exclusive == cl, b.pooled-cl.size()+bytes <= b.poolSize():
	case b.exclusive == nil:
		b.resize(cl, 0)
		b.exclusive = cl
	default:
		return false
	}
	b.resize(cl, bytes)
	return true
}

// admit grants what it can. Smaller claims may overtake, but the oldest becomes exclusive next.
func (b *budget) admit() {
	b.waiters = slices.DeleteFunc(b.waiters, func(cl *claim) bool {
		if !b.tryGrant(cl, cl.wanted) {
			return false
		}
		close(cl.granted)
		cl.granted = nil
		return true
	})
	b.noteContention()
}

func (b *budget) noteContention() {
	b.contended.Store(len(b.waiters) > 0 || b.pooled > b.poolSize())
	if len(b.waiters) > 0 {
		b.scheduleSweep()
	}
}

// aheadLimit is how many bytes all connections may have read ahead. Half of it is kept for
// those that need it because their client does not read before it has written everything.
func (b *budget) aheadLimit(stuck bool) int64 {
	if stuck {
		return int64(b.server.RequestMemory())
	}
	return int64(b.server.RequestMemory() / 2)
}

func (b *budget) scheduleSweep() {
	if b.sweeping.CompareAndSwap(false, true) {
		time.AfterFunc(sweepInterval, b.sweep)
	}
}

// sweep disconnects the stalled clients that hold what others need.
func (b *budget) sweep() {
	b.sweeping.Store(false)
	aheadFull := b.ahead.Load() >= b.aheadLimit(true)
	for key := range b.server.conns.Range {
		c := key.(*Conn)
		stuck := c.outputStuck()
		if b.stalled(&c.claim, stuck || !c.watch.busy(), aheadFull && stuck && c.watch.aheadSize() > smallRequest) {
			b.server.stat.overruns.Add(1)
			b.server.stat.inputOverruns.Add(1)
			b.server.Log.Warn("connection closed: the client stalled while its input used up request-max-memory", "client", c.id, "addr", c.RemoteAddr())
			c.Kill()
		} else if stuck {
			c.Gone() // reading ahead may be possible again
		}
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	b.admit() // the limit may have risen
}

// stalled counts one sweep for a connection, and reports whether it has to go.
func (b *budget) stalled(cl *claim, waitsForClient, hoardsAhead bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	blocksOthers := waitsForClient && cl.size() > 0 && cl.granted == nil && len(b.waiters) > 0
	progress := cl.progress.Load()
	if cl.stalls++; progress != cl.seen || !blocksOthers && !hoardsAhead {
		cl.stalls = 0
	}
	cl.seen = progress
	return cl.stalls == stallSweeps
}

// Retain says that the session keeps so many bytes of earlier commands, as a transaction does.
// They count as a part of the next command. It reports false, and changes nothing, if they
// exceed Server.RequestMemory. Only the Session may call it.
func (c *Conn) Retain(bytes int) bool {
	if bytes > max(c.server.RequestMemory(), smallRequest) {
		return false
	}
	c.claim.retained = bytes
	return true
}

// ReleaseInput takes the pipeline that is being served out of the budget. The Session calls it
// before a command waits for other clients.
func (c *Conn) ReleaseInput() {
	c.server.budget.set(&c.claim, c.claim.retained)
	c.server.crowding.set(&c.claim.commands, 0)
}

// reserve waits until the connection may hold so many bytes of input. Every holder either
// finishes or is disconnected, so the wait ends.
func (c *Conn) reserve(bytes int) {
	if bytes <= max(c.claim.admitted, smallRequest) {
		return
	}
	c.claim.admitted = bytes
	granted := c.server.budget.request(&c.claim, bytes)
	if granted == nil {
		return
	}
	if s, ok := c.session.(BudgetSession); ok && !c.Draining() {
		s.Suspend(func() { <-granted })
	} else {
		<-granted
	}
	c.guard.progress = -1 // the wait is not the client's idle time
}

// readLimit is how much one read may take. Under contention that is just enough to tell a
// large request from a small one.
func (c *Conn) readLimit() int {
	limit := readSize
	if c.claim.size() > 0 {
		return limit
	}
	if c.server.budget.contended.Load() {
		limit = smallRequest + 1
	}
	if c.server.isCrowded() {
		limit = min(limit, piecesPerRead*max(c.guard.lastPiece, crowdedPiece))
	}
	return limit
}

// mustSplit reports whether a read of so many bytes is too much for one pipeline now; see crowding.go.
func (c *Conn) mustSplit(bytes int) bool { return bytes > crowdedPiece && c.server.isCrowded() }

// serveDiscarded answers a command that was too large.
func (c *Conn) serveDiscarded() {
	if s, ok := c.session.(BudgetSession); ok {
		s.Discarded()
	} else {
		c.Write(Error(ErrRequestTooLarge.Error()).Append(nil, RESP2))
	}
}

// outputStuck reports whether replies are being written to the network.
func (c *Conn) outputStuck() bool {
	c.out.mu.Lock()
	defer c.out.mu.Unlock()
	return c.out.flying.bytes > 0
}
