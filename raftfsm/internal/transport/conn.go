package transport

import (
	"net"
	"sync/atomic"
	"time"

	"coordd/raftfsm/internal/storage"
)

// incoming is a connection on which another node's raft asks something of this one.
// Raft takes a snapshot as it arrives, and meanwhile nothing else: it does not even vote.
// Of a leader that has gone midway the system may tell only after minutes, and of one that
// was stopped never. So a request that has begun must go on to come; between two of them
// there may be any time.
type inboundConn struct {
	net.Conn
	inRequest bool // something has come since the last answer
}

// requestIdleTimeout is how long nothing may come of a request that has begun.
const requestIdleTimeout = RPCTimeout

// Read implements net.Conn. An error is the end, or raft would go on to wait for what
// is left of the snapshot.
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

// Write implements net.Conn: an answer ends a request.
func (c *inboundConn) Write(b []byte) (int, error) {
	c.inRequest = false
	if err := c.SetReadDeadline(time.Time{}); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// outgoing is a connection on which this node's raft asks something of another one's. Its
// deadlines are later by what the other may need for writing large entries.
type outboundConn struct {
	net.Conn
	busy atomic.Int64 // until when the other may be writing, ns since 1970
}

// Write implements net.Conn.
func (c *outboundConn) Write(b []byte) (int, error) {
	const large = 1 << 20 // less makes no difference; and snapshots, which come in pieces of 256 KB, have a deadline by their size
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
