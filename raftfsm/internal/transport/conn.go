package transport

import (
	"net"
	"sync/atomic"
	"time"

	"coordd/raftfsm/internal/storage"
)

// inboundConn times out a request that stops arriving. Raft does nothing else, not even vote,
// while it receives a snapshot, and TCP may never report that the sender is gone. Idle time
// between requests is unlimited.
type inboundConn struct {
	net.Conn
	inRequest bool // bytes have arrived since the last response
}

// requestIdleTimeout is the longest pause within a request.
const requestIdleTimeout = RPCTimeout

// Read implements net.Conn. It closes the connection on error, or raft would wait to drain the
// rest of the snapshot.
func (c *inboundConn) Read(b []byte) (int, error) {
	var err error
	if c.inRequest {
		err = c.SetReadDeadline(time.Now().Add(requestIdleTimeout))
	}
	n := 0
	if err == nil {
		n, err = c.Conn.Read(b)
	}
	if err != nil {
		c.Close()
	}
	c.inRequest = c.inRequest || n > 0
	return n, err
}

// Write implements net.Conn. A response ends the request.
func (c *inboundConn) Write(b []byte) (int, error) {
	c.inRequest = false
	if err := c.SetReadDeadline(time.Time{}); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// outboundConn extends its deadlines by the time the peer's disk may need for large entries,
// so that a request is not retried while it is still being written.
type outboundConn struct {
	net.Conn
	busy atomic.Int64 // Unix ns until which the peer may be writing
}

// Write implements net.Conn.
func (c *outboundConn) Write(b []byte) (int, error) {
	const large = 1 << 20 // above the 256 KB chunks of a snapshot
	if len(b) >= large {
		now := time.Now()
		c.busy.Store(max(c.busy.Load(), now.UnixNano()) + int64(storage.WriteTime(len(b))))
		if err := c.SetDeadline(now.Add(RPCTimeout)); err != nil {
			return 0, err
		}
	}
	return c.Conn.Write(b)
}

// SetDeadline implements net.Conn.
func (c *outboundConn) SetDeadline(t time.Time) error { return c.Conn.SetDeadline(c.extend(t)) }

// SetReadDeadline implements net.Conn.
func (c *outboundConn) SetReadDeadline(t time.Time) error { return c.Conn.SetReadDeadline(c.extend(t)) }

// SetWriteDeadline implements net.Conn.
func (c *outboundConn) SetWriteDeadline(t time.Time) error {
	return c.Conn.SetWriteDeadline(c.extend(t))
}

func (c *outboundConn) extend(t time.Time) time.Time {
	if busy := c.busy.Load(); busy != 0 && !t.IsZero() {
		return t.Add(max(0, time.Until(time.Unix(0, busy))))
	}
	return t
}
