package resp

import "time"

// Drain is Close without losing replies. It stops accepting connections, ends each with
// Conn.End, and returns when they are closed. Safe from any goroutine.
func (s *Server) Drain(limit time.Duration) {
	s.DrainExcept(limit, 0)
	s.Close()
}

// DrainExcept is Drain, but the connection with an ID is served until Close.
func (s *Server) DrainExcept(limit time.Duration, id uint64) {
	select {
	case <-s.closed: // its connections are being killed
		return
	default:
	}
	s.draining.Store(true)
	_ = s.ln.Close() // fails if it is closed already
	var ending []*Conn
	for key := range s.conns.Range {
		if c := key.(*Conn); c.id != id {
			c.End(limit)
			ending = append(ending, c)
		}
	}
	for _, c := range ending {
		<-c.ending.killed
	}
}

// Draining reports whether Drain or DrainExcept has been called.
func (s *Server) Draining() bool { return s.draining.Load() }
