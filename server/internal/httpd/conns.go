package httpd

import (
	"crypto/tls"
	"net"
	"net/http"
	"slices"
	"sync"
)

// MaxConns is the number of connections that a Server keeps open.
const MaxConns = 128

// connLimiter enforces MaxConns by closing the connection that has waited longest for a
// request, so that idle clients cannot lock out a liveness probe.
type connLimiter struct {
	running sync.WaitGroup // connection goroutines

	mu           sync.Mutex // guards the lists
	idle, active []net.Conn // oldest first
}

// track is an http.Server's ConnState hook.
func (l *connLimiter) track(c net.Conn, state http.ConnState) {
	if t, ok := c.(*tls.Conn); ok {
		c = t.NetConn() // closing a TLS connection can block
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	same := func(other net.Conn) bool { return other == c }
	l.idle, l.active = slices.DeleteFunc(l.idle, same), slices.DeleteFunc(l.active, same)
	switch state {
	case http.StateNew:
		l.running.Add(1)
		l.idle = append(l.idle, c)
		if len(l.idle)+len(l.active) > MaxConns {
			_ = l.idle[0].Close() // the client may have closed it
			l.idle = slices.Delete(l.idle, 0, 1)
		}
	case http.StateIdle:
		l.idle = append(l.idle, c)
	case http.StateActive:
		l.active = append(l.active, c)
	case http.StateClosed, http.StateHijacked:
		l.running.Done()
	}
}

// tlsListener gives each connection the current TLS configuration.
type tlsListener struct {
	net.Listener
	config func() *tls.Config
}

func (l tlsListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	cfg := l.config().Clone()
	cfg.NextProtos = []string{"http/1.1"} // one request per connection, so MaxConns bounds both
	cfg.SessionTicketsDisabled = true     // a session must not resume on the client port, or outlive its CA
	return tls.Server(c, cfg), nil
}
