package resp

import (
	"container/list"
	"net"
	"sync/atomic"
	"time"
)

// Conn is one client's connection, as its Session sees it. Unless they say otherwise, its methods are
// safe from any goroutine, also after the connection has ended.
type Conn struct {
	id      uint64
	server  *Server
	nc      net.Conn
	guard   *guard
	created time.Time
	gone    chan struct{}
	ending  ending

	active        atomic.Int64 // when a command came last, in ms since 1970
	query         atomic.Int64 // bytes of commands that are not whole
	authenticated atomic.Bool
	listens       atomic.Bool // SetListener
	closing       atomic.Bool // CloseAfterFlush was called
	dead          atomic.Bool // the network connection is closed
	left          atomic.Bool // gone is closed

	out   output
	watch watch
	poll  polling
	claim claim

	place   *list.Element // among the server's strangers; nil: it is none
	leaving bool          // it had to make room for others

	// The rest belongs to the connection's owner (lend.go).

	session  Session
	pipeline *pipeline // being served, or nil
	refused  int       // commands served while it was a stranger's
}

// ID is a number that no other connection of this Server has or had. Later
// connections have larger ones.
func (c *Conn) ID() uint64 { return c.id }

// RemoteAddr is the client's address, host:port.
func (c *Conn) RemoteAddr() string { return c.nc.RemoteAddr().String() }

// LocalAddr is the address that the client has connected to, host:port.
func (c *Conn) LocalAddr() string { return c.nc.LocalAddr().String() }

// NetConn returns the connection as the listener accepted it. The caller must not read
// from it or write to it.
func (c *Conn) NetConn() net.Conn { return c.nc }

// CreatedAt is when the connection was accepted.
func (c *Conn) CreatedAt() time.Time { return c.created }

// LastActive is when a command came last, or when the connection was accepted,
// to the millisecond.
func (c *Conn) LastActive() time.Time { return time.UnixMilli(c.active.Load()) }

// QueryBuffer is how many bytes have come of a command that is not whole.
func (c *Conn) QueryBuffer() int { return int(c.query.Load()) }

// SetAuthenticated lifts the limits that hold before AUTH, or brings them
// back. A new Conn has them, so where no password is asked for, Handler.Open
// lifts them. Commands of the pipeline that is being served, and which were
// already looked at, stay what they are.
func (c *Conn) SetAuthenticated(yes bool) {
	c.authenticated.Store(yes)
	if yes {
		c.server.strangers.remove(c)
	} else {
		c.server.strangers.add(c)
	}
}

// CloseAfterFlush ends the connection in good order, as End does: after the Serve that is
// running, or else at the next Flush.
func (c *Conn) CloseAfterFlush() { c.closing.Store(true) }

// turnAwayWithin is how long a client that is turned away may take to read why.
const turnAwayWithin = time.Second

// TurnAway is for Handler.Open: it ends a connection that nothing was read from,
// and tells why.
func (c *Conn) TurnAway(why Reply) {
	c.server.stat.turnedAway.Add(1)
	c.server.Log.Debug("connection rejected", "client", c.id, "addr", c.RemoteAddr())
	// A connection that does not take a deadline is closed already.
	_ = c.nc.SetDeadline(time.Now().Add(turnAwayWithin))
	c.Write(why.Append(nil, RESP2))
	c.CloseAfterFlush()
}

// Kill ends the connection now. What has not been sent is lost. It does not
// wait: a Serve that is running goes on, and the Session is closed after it.
func (c *Conn) Kill() {
	if c.dead.CompareAndSwap(false, true) {
		// An error here changes nothing: nobody will use the connection again.
		_ = c.nc.Close()
		c.discardOutput()
		close(c.ending.killed)
	}
	c.leave()
}

// leave closes the channel that Gone returns.
func (c *Conn) leave() {
	if c.left.CompareAndSwap(false, true) {
		close(c.gone)
	}
}

// over tells whether nothing more is to be read.
func (c *Conn) over() bool { return c.dead.Load() || c.closing.Load() || c.Draining() }
