package resp

import (
	"sync/atomic"
	"time"
)

// A connection has one owner at a time, which alone uses its guard and session: its own
// goroutine, an event loop, or a Batch. The goroutine lends the connection when it has
// nothing to read, and sleeps until the connection is handed back.

// States of a connection that an event loop watches.
const (
	owned    int32 = iota // somebody is using it
	idle                  // whoever changes the state to owned may use it
	notified              // owned, and it must go back to its goroutine afterwards
)

// eventLoop reads the connections that were lent to it, and submits their pipelines as one batch.
type eventLoop interface {
	run()           // serves until close is called
	add(*Conn) bool // watches a connection, unless it already does, and reports whether that worked
	remove(*Conn)
	close()
}

// polling is a connection's state in an event loop.
type polling struct {
	loop  eventLoop // nil if no loop can watch the connection
	state atomic.Int32
	wake  chan func() // capacity 1; hands the connection back, with nil or the rest of a pipeline

	// The rest belongs to the owner.

	fd       int32
	watched  bool // registered with loop
	declined int  // pipelines in a row that no Batch took
	skip     int  // pipelines to serve before the connection is lent again
}

const (
	// maxBatchedRead is the largest read, in bytes, that an event loop parses. Larger ones
	// are worth a goroutine, which may run on another core.
	maxBatchedRead = 16 << 10
	// The detour through an event loop is wasted on a pipeline that no Batch takes. After
	// maxDeclined of those in a row, a connection reads the next skipLending by itself.
	maxDeclined = 8
	skipLending = 256
)

// lend leaves the connection to its event loop for as long as possible. It returns when the
// goroutine should read or serve again.
func (c *Conn) lend() {
	for c.mayLend() {
		c.poll.state.Store(owned)
		if b, err := c.guard.readNow(); len(b) > 0 || err != nil {
			c.guard.accept(b, err)
			return
		}
		var timeout <-chan time.Time
		if c.guard.timeout > 0 {
			timeout = time.After(time.Until(c.guard.deadline))
		}
		if !c.poll.state.CompareAndSwap(owned, idle) {
			continue
		}
		if rest := c.awaitReturn(timeout); rest != nil {
			c.answer(rest)
		}
	}
}

// mayLend reports whether the connection only waits for its next command, and if so
// registers it and starts the idle timeout.
func (c *Conn) mayLend() bool {
	p, g := &c.poll, c.guard
	if p.loop == nil || c.over() || !g.empty() || !c.authenticated.Load() || !c.watch.quiet() || c.claim.retained > smallRequest {
		return false
	}
	if p.declined >= maxDeclined {
		p.declined, p.skip = 0, skipLending
	}
	if p.skip > 0 || c.listens.Load() {
		p.skip = max(p.skip-1, 0)
		p.loop.remove(c)
		return false
	}
	g.startDeadline()
	return (g.timeout == 0 || time.Now().Before(g.deadline)) && p.loop.add(c)
}

// awaitReturn waits until the goroutine owns the connection again. It asks for that when
// the connection ends, or its idle timeout may have passed.
func (c *Conn) awaitReturn(timeout <-chan time.Time) (rest func()) {
	select {
	case rest = <-c.poll.wake:
		return rest
	case <-c.gone:
	case <-timeout:
	}
	if c.acquire() {
		return nil
	}
	return <-c.poll.wake
}

// acquire makes the caller the owner. If there is one already, it reports false, and that
// owner will hand the connection back to its goroutine.
func (c *Conn) acquire() bool {
	for state := &c.poll.state; ; {
		if state.CompareAndSwap(idle, owned) {
			return true
		}
		if state.CompareAndSwap(owned, notified) || state.Load() == notified {
			return false
		}
	}
}

// release gives up a connection that has nothing to read.
func (c *Conn) release() {
	if !c.poll.state.CompareAndSwap(owned, idle) {
		c.poll.wake <- nil
	}
}

// onEvent handles a connection that has become readable. After a hangup or urgent data a short
// read does not empty the socket, so that is left to the goroutine.
func (c *Conn) onEvent(batch Batch, onlyInput bool) {
	switch {
	case !c.acquire():
	case onlyInput:
		c.readInto(batch)
	default:
		c.poll.wake <- nil
	}
}

// readInto reads a connection that the event loop has acquired, and passes it on: to the
// batch, to its goroutine, or to nobody if there was no input.
func (c *Conn) readInto(batch Batch) {
	defer func() {
		if v := recover(); v != nil {
			c.panicked(v)
			c.poll.wake <- nil
		}
	}()
	g := c.guard
	b, err := g.readNow()
	switch {
	case len(b) == 0 && err == nil:
		c.release()
		return
	case len(b) > maxBatchedRead || c.mustSplit(len(b)):
		g.postpone(b)
	default:
		if g.accept(b, err); g.released > 0 && g.whole() && !c.over() {
			c.offer(batch)
			return
		}
	}
	c.poll.declined++
	c.poll.wake <- nil
}

// offer passes the commands that were read to the batch, or else to the goroutine.
func (c *Conn) offer(batch Batch) {
	c.begin()
	if !c.Draining() && batch.Add(c.session, c.pipeline.cmds) {
		c.poll.declined = 0
		return
	}
	c.poll.declined++
	c.Resume(c.serve)
}
