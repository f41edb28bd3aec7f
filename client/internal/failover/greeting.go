package failover

import (
	"bytes"
	"net"
	"strconv"
	"sync/atomic"

	"coordd/internal/retry"
)

// processShift turns a client ID into the number of its server process.
const processShift = 24

// greeting is what the first bytes on a connection tell. go-redis always begins with HELLO.
type greeting struct {
	read    atomic.Bool  // something has arrived
	full    atomic.Bool  // the node is at maxclients
	process atomic.Int64 // 0 if it is unknown
}

// note looks at the result of a read.
func (g *greeting) note(data []byte) {
	if len(data) == 0 || g.read.Load() {
		return
	}
	g.full.Store(bytes.HasPrefix(data, []byte("-"+retry.MaxClients)))
	_, rest, _ := bytes.Cut(data, []byte("$2\r\nid\r\n:"))
	digits, _, complete := bytes.Cut(rest, []byte("\r"))
	id, err := strconv.ParseInt(string(digits), 10, 64)
	if complete && err == nil {
		g.process.Store(id >> processShift)
	}
	g.read.Store(true)
}

// probeConn is the connection of a probe. Once it is closed, it has no process.
type probeConn struct {
	net.Conn
	greeting
}

func (c *probeConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.note(b[:n])
	return n, err
}

func (c *probeConn) Close() error {
	c.process.Store(0)
	return c.Conn.Close()
}
