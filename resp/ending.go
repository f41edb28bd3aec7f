package resp

import (
	"errors"
	"io"
	"os"
	"runtime/debug"
	"time"
)

// finish ends the connection for the given reason, and its session.
func (c *Conn) finish(why error) {
	c.explain(why)
	if c.closing.Load() {
		_ = c.Flush() // a last word from outside Serve may still wait
	}
	c.Kill()
	c.watch.wait() // the goroutine that reads ahead sees the end, too
	c.server.budget.ahead.Add(-int64(c.watch.aheadSize()))
	c.server.budget.set(&c.claim, 0)
	if c.poll.loop != nil {
		c.poll.loop.remove(c)
	}
	c.closeSession()
	c.server.strangers.ended(c)
	c.server.stat.connections.Add(-1)
	c.server.forget(c)
}

// explain tells the client, or who runs the server, why the connection ends.
func (c *Conn) explain(why error) {
	s := c.server
	switch _, ok := why.(protocolError); {
	case ok:
		s.stat.protocolErrors.Add(1)
		s.Log.Debug("connection closed", "error", why, "client", c.id, "addr", c.RemoteAddr())
		c.sendLastError(why)
	case errors.Is(why, errWebRequest):
		s.stat.protocolErrors.Add(1)
		s.Log.Warn("connection closed", "error", why, "client", c.id, "addr", c.RemoteAddr())
	case errors.Is(why, errQueryOverrun):
		s.stat.overruns.Add(1)
		s.stat.inputOverruns.Add(1)
		s.Log.Warn("connection closed", "error", why, "client", c.id, "addr", c.RemoteAddr())
		c.sendLastError(why)
	case errors.Is(why, os.ErrDeadlineExceeded):
		s.stat.idle.Add(1)
	case why == nil || errors.Is(why, io.EOF):
	default:
		s.Log.Debug("connection closed", "error", why, "client", c.id)
	}
}

// Bounds on discarding input after the last error: for a pause, and in total.
const (
	lingerIdle = 500 * time.Millisecond
	lingerMax  = 10 * time.Second
)

// sendLastError tells the client why its connection ends, and discards what it is still sending.
// Closing a socket with unread input resets the connection, and the client would fail in its
// write without reading the error. An unauthenticated client is not worth that work.
func (c *Conn) sendLastError(why error) {
	c.Write(Error("ERR "+why.Error()).Append(nil, RESP2))
	half, ok := c.nc.(interface{ CloseWrite() error })
	if c.Flush() != nil || !ok || !c.authenticated.Load() || half.CloseWrite() != nil {
		return
	}
	c.server.budget.set(&c.claim, 0)
	defer time.AfterFunc(lingerMax, c.Kill).Stop()
	idle := time.AfterFunc(lingerIdle, c.Kill)
	defer idle.Stop()
	for c.guard.skipRead() == nil {
		idle.Reset(lingerIdle)
	}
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
