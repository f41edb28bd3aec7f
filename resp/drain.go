package resp

import (
	"sync"
	"time"
)

const (
	// drainPoll is how often a draining connection checks whether its pipeline has been answered.
	drainPoll = 2 * time.Millisecond
	// drainQuiet is how long a client must have sent nothing before its socket is closed. Unread
	// input would reset the connection, which discards the replies that are still on their way.
	drainQuiet = 20 * time.Millisecond
)

// Drain is Close without losing replies. It stops accepting connections and starting pipelines,
// and closes each connection when its running pipeline has been answered, or after limit.
// Conn.Gone is closed at once, which ends blocking commands. Safe from any goroutine.
func (s *Server) Drain(limit time.Duration) {
	select {
	case <-s.closed: // its connections are being killed
		return
	default:
	}
	defer s.Close()
	s.draining.Store(true)
	_ = s.ln.Close() // fails if it is closed already
	defer time.AfterFunc(limit, s.killAll).Stop()
	var conns sync.WaitGroup
	for c := range s.conns.Range {
		conns.Go(c.(*Conn).drain)
	}
	conns.Wait()
}

// Draining reports whether Drain has been called.
func (s *Server) Draining() bool { return s.draining.Load() }

// Draining reports whether the server is draining. The client may then still be waiting for
// its replies, although Gone is closed.
func (c *Conn) Draining() bool { return c.server.Draining() }

// drain runs beside the connection's owner, which keeps reading and drops the commands. A
// pipeline counts as being served before its owner looks at Draining, so none is missed here.
func (c *Conn) drain() {
	defer c.Kill()
	c.leave()
	for c.watch.busy() && !c.dead.Load() {
		time.Sleep(drainPoll)
	}
	half, ok := c.nc.(interface{ CloseWrite() error })
	if c.Flush() != nil || !ok || half.CloseWrite() != nil {
		return
	}
	for seen := int64(0); seen != c.active.Load() && !c.dead.Load(); {
		seen = c.active.Load()
		for began := time.Now(); time.Since(began) < drainQuiet && !c.dead.Load(); {
			time.Sleep(drainPoll)
		}
	}
}
