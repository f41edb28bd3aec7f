package resp

import (
	"net"
	"testing"
)

// servingPipes starts a server on in-memory connections, which lets its timeouts
// run on the simulated clock of a synctest bubble.
func servingPipes(t *testing.T, limits Limits, serve func(*Conn, []Command)) (s *Server, p *player, dial func() *Client) {
	t.Helper()
	ln := &brokenListener{conn: make(chan net.Conn), closed: make(chan struct{})}
	p = &player{serve: serve}
	return start(t, ln, limits, p), p, func() *Client {
		client, server := net.Pipe()
		ln.conn <- server
		c := NewClient(client)
		c.Timeout = patience
		t.Cleanup(func() { c.Close() })
		return c
	}
}
