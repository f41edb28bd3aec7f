package peer

import (
	"net"
	"sync"
)

// connSet tracks open connections so that they can be closed together.
type connSet struct {
	mu     sync.Mutex // guards conns, closed
	conns  map[net.Conn]struct{}
	closed bool
}

// add tracks c. If the set is closed, it closes c and returns false.
func (s *connSet) add(c net.Conn) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed {
		c.Close()
		return false
	}
	if s.conns == nil {
		s.conns = map[net.Conn]struct{}{}
	}
	s.conns[c] = struct{}{}
	return true
}

func (s *connSet) remove(c net.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
}

func (s *connSet) isClosed() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.closed
}

// close closes all current and future connections.
func (s *connSet) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for c := range s.conns {
		c.Close()
	}
	s.conns, s.closed = nil, true
}

// trackedConn leaves its set when it is closed.
type trackedConn struct {
	net.Conn
	key   net.Conn // as it was added
	owner *connSet
}

func (c *trackedConn) Close() error {
	defer c.owner.remove(c.key)
	return c.Conn.Close()
}
