package resp

import (
	"errors"
	"io"
	"os"
	"runtime/debug"
	"sync/atomic"
	"time"

	"coordd/internal/longlock"
)

// A connection that was not killed ends in these steps, whichever side has ended it:
//
//  1. It starts no further pipeline, and the running one is answered.
//  2. Its session is closed, and may still write.
//  3. The output is sent, and the sending side is closed.
//  4. Input is discarded until the client closes, or has all output and pauses. Unread input would reset the
//     connection, which discards the replies that are still on their way.

const (
	// lingerIdle is the pause of step 4, and lingerAfterError that for a client which may be in the middle of a request.
	lingerIdle       = 20 * time.Millisecond
	lingerAfterError = 500 * time.Millisecond
	// lingerMax bounds that step.
	lingerMax = 10 * time.Second
)

// ending is the progress of a connection through those steps.
type ending struct {
	opened    atomic.Bool // Handler.Open has returned
	requested atomic.Bool // End was called

	mu       longlock.Mutex // held during steps 2 and 3
	shutDown bool           // they have been taken

	sessionClosed chan struct{}
	killed        chan struct{}
}

// End ends the connection in good order, and kills it if that takes longer than limit. Gone is closed
// at once, which ends a blocking command. A pipeline that gets no reply has not run. End does not
// wait: the channel is closed when the Session has been.
func (c *Conn) End(limit time.Duration) <-chan struct{} {
	if !c.ending.requested.Swap(true) {
		c.leave()
		// A pipeline counts as being served before its owner looks at Draining, so none is missed here.
		if c.ending.opened.Load() && !c.watch.busy() {
			go c.shutDown(lingerIdle) // its owner may be waiting for input
		}
	}
	go c.killAfter(limit)
	return c.ending.sessionClosed
}

// Draining reports whether End has been called. The client may then still be waiting for
// its replies, although Gone is closed.
func (c *Conn) Draining() bool { return c.ending.requested.Load() }

// killAfter returns when the connection is dead.
func (c *Conn) killAfter(limit time.Duration) {
	select {
	case <-time.After(limit):
		c.Kill()
	case <-c.ending.killed:
	}
}

// finish is the end of the connection's goroutine, for the given reason.
func (c *Conn) finish(why error) {
	idle, told := lingerIdle, c.explain(why)
	switch {
	case told:
		idle = lingerAfterError
	case errors.Is(c.guard.failed, io.EOF):
		c.watch.noteEndOfInput()
		idle = 0
	}
	c.server.budget.set(&c.claim, 0)
	c.server.crowding.set(&c.claim.commands, 0)
	c.shutDown(idle)
	for !c.dead.Load() && c.guard.skipRead() == nil {
	}
	c.Kill()
	c.watch.wait() // the goroutine that reads ahead sees the end, too
	c.server.budget.ahead.Add(-int64(c.watch.aheadSize()))
	if c.poll.loop != nil {
		c.poll.loop.remove(c)
	}
	c.server.strangers.ended(c)
	c.server.stat.connections.Add(-1)
	c.server.forget(c)
}

// shutDown takes steps 2 and 3, or waits for the goroutine that does. Nothing is being served. idle is
// the pause of step 4, or 0 if there is no input left.
func (c *Conn) shutDown(idle time.Duration) {
	c.ending.mu.Lock()
	defer c.ending.mu.Unlock()
	if c.ending.shutDown {
		return
	}
	c.ending.shutDown = true
	c.leave()
	c.closeSession()
	c.server.strangers.add(c) // at the limit of clients, the next one takes its place
	close(c.ending.sessionClosed)
	half, canHalfClose := c.nc.(interface{ CloseWrite() error })
	lingers := idle > 0 && canHalfClose && c.authenticated.Load() // an unauthenticated client is not worth it
	if c.Flush() == nil && lingers && half.CloseWrite() == nil {
		go c.killWhenIdle(idle)
	} else {
		c.Kill()
	}
}

// killWhenIdle returns when the connection is dead.
func (c *Conn) killWhenIdle(idle time.Duration) {
	defer c.Kill()
	for began := time.Now(); time.Since(began) < lingerMax; {
		reads := c.guard.reads.Load()
		select {
		case <-time.After(idle):
		case <-c.ending.killed:
			return
		}
		if reads == c.guard.reads.Load() && !c.hasUnacknowledgedOutput() {
			return
		}
	}
}

// explain tells the client, or who runs the server, why the connection ends. It reports whether the client is told.
func (c *Conn) explain(why error) (told bool) {
	s := c.server
	switch _, ok := why.(protocolError); {
	case ok:
		s.stat.protocolErrors.Add(1)
		s.Log.Debug("connection closed", "error", why, "client", c.id, "addr", c.RemoteAddr())
		told = true
	case errors.Is(why, errWebRequest):
		s.stat.protocolErrors.Add(1)
		s.Log.Warn("connection closed", "error", why, "client", c.id, "addr", c.RemoteAddr())
	case errors.Is(why, errQueryOverrun):
		s.stat.overruns.Add(1)
		s.stat.inputOverruns.Add(1)
		s.Log.Warn("connection closed", "error", why, "client", c.id, "addr", c.RemoteAddr())
		told = true
	case errors.Is(why, os.ErrDeadlineExceeded):
		s.stat.idle.Add(1)
	case why == nil || errors.Is(why, io.EOF):
	default:
		s.Log.Debug("connection closed", "error", why, "client", c.id)
	}
	if told {
		c.Write(Error("ERR "+why.Error()).Append(nil, RESP2))
	}
	return told
}

func (c *Conn) closeSession() {
	defer func() {
		if v := recover(); v != nil {
			c.panicked(v)
		}
	}()
	if c.session == nil { // Handler.Open panicked
		c.server.strangers.unopened.Add(-1)
		return
	}
	c.session.Close()
}

// panicked ends this connection, and only this, after a panic on its goroutine.
func (c *Conn) panicked(v any) {
	c.server.stat.panics.Add(1)
	c.server.Log.Error("panic while serving a client: connection closed",
		"panic", v, "client", c.id, "addr", c.RemoteAddr(), "stack", string(debug.Stack()))
	c.Kill()
	c.watch.setServing(false)
}
