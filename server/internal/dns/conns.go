package dns

import (
	"net"
	"sync"
	"time"
)

// MaxConns is the number of TCP connections that a Server keeps open. Others wait to be accepted.
const MaxConns = 128

// How long a connection is safe from being closed for a waiting one (RFC 7766, 6.2.3).
const (
	transferGrace = time.Second            // to send its first query, or to take a reply
	idleGrace     = 100 * time.Millisecond // after a reply
)

// conns is the open TCP connections.
type conns struct {
	mu        sync.Mutex // guards safeUntil
	safeUntil map[net.Conn]time.Time
}

// admit adds c if there is room, or if an idle connection can be closed for it.
func (cs *conns) admit(c net.Conn) bool {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if len(cs.safeUntil) >= MaxConns {
		var idlest net.Conn
		earliest := time.Now()
		for other, until := range cs.safeUntil {
			if until.Before(earliest) {
				idlest, earliest = other, until
			}
		}
		if idlest == nil {
			return false
		}
		delete(cs.safeUntil, idlest)
		_ = idlest.Close()
	}
	cs.safeUntil[c] = time.Now().Add(transferGrace)
	return true
}

func (cs *conns) protect(c net.Conn, d time.Duration) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if _, open := cs.safeUntil[c]; open {
		cs.safeUntil[c] = time.Now().Add(d)
	}
}

func (cs *conns) close(c net.Conn) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.safeUntil, c)
	_ = c.Close()
}
