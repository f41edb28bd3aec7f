package resp

import (
	"errors"
	"net"
	"time"
)

// accept serves connections until the listener is closed. Other failures (out of
// descriptors, most likely) are waited out, longer each time: they must not end the
// server, nor keep a core busy.
func (s *Server) accept() {
	const least, most = 5 * time.Millisecond, time.Second
	var pause time.Duration
	for {
		nc, err := s.ln.Accept()
		if err == nil {
			if pause = 0; s.admit(nc) {
				go s.newConn(nc).run()
			}
			continue
		}
		pause = min(max(2*pause, least), most)
		if errors.Is(err, net.ErrClosed) || !s.backOff(err, pause) {
			return
		}
	}
}

// backOff waits before the next try; false means that the server is closed.
func (s *Server) backOff(err error, pause time.Duration) bool {
	s.stat.acceptErrors.Add(1)
	s.Log.Warn("accept failed", "error", err, "pause", pause)
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-s.closed:
		return false
	}
}

// admit counts a connection in, or refuses it when there are too many.
func (s *Server) admit(nc net.Conn) bool {
	n, most := s.stat.connections.Add(1), int64(s.limits.Load().MaxClients)
	if n <= most || s.strangers.makeRoom() {
		s.stat.total.Add(1)
		return true
	}
	s.stat.connections.Add(-1)
	s.stat.rejected.Add(1)
	nc.SetWriteDeadline(time.Now().Add(100 * time.Millisecond))
	// If the client does not get to hear why, it still sees the end.
	_, _ = nc.Write([]byte("-ERR max number of clients reached\r\n"))
	_ = nc.Close()
	return false
}

// newConn registers a connection, whose run method must be called.
func (s *Server) newConn(nc net.Conn) *Conn {
	s.setKeepAlive(nc)
	s.open.Add(1)
	s.strangers.unopened.Add(1)
	c := &Conn{id: s.BaseID + s.stat.total.Load(), server: s, nc: nc, created: time.Now(), gone: make(chan struct{})}
	c.ending.sessionClosed, c.ending.killed = make(chan struct{}), make(chan struct{})
	c.active.Store(c.created.UnixMilli())
	c.guard = &guard{conn: c, src: newSource(nc), progress: -1}
	c.watch.news.L = &c.watch.mu
	c.out.sink = newSink(nc, c.noteStuck)
	c.out.delivery.changed.L = &c.out.mu
	if socket, ok := c.guard.src.(*polledSource); ok && len(s.loops) > 0 && isPollable(nc) {
		c.guard.socket = socket
		c.poll.loop, c.poll.wake = s.loops[c.id%uint64(len(s.loops))], make(chan func(), 1)
	}
	s.conns.Store(c, nil)
	if s.Draining() { // which may have missed it
		c.Kill()
	}
	return c
}

// isPollable reports whether an event loop can watch a connection.
func isPollable(nc net.Conn) bool {
	_, tcp := nc.LocalAddr().(*net.TCPAddr)
	_, memory := nc.(memorySocket)
	return tcp || memory
}

// forget undoes newConn.
func (s *Server) forget(c *Conn) {
	s.conns.Delete(c)
	s.open.Done()
}

// keepAliver is a *net.TCPConn or a type that embeds one.
type keepAliver interface {
	SetKeepAliveConfig(net.KeepAliveConfig) error
}

func (s *Server) setKeepAlive(nc net.Conn) {
	if inner, ok := nc.(interface{ NetConn() net.Conn }); ok {
		nc = inner.NetConn()
	}
	if tcp, ok := nc.(keepAliver); ok {
		idle := s.limits.Load().KeepAlive
		// A connection that is closed already shows that when it is read.
		_ = tcp.SetKeepAliveConfig(net.KeepAliveConfig{Enable: idle > 0, Idle: idle, Interval: idle / 3, Count: 3})
	}
}
