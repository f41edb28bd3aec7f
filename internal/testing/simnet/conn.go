package simnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"syscall"
	"time"
)

// stream is one direction of a connection.
type stream struct {
	route    *route
	packets  []packet
	busy     time.Time // when the last packet will have left, at the link's rate
	written  int
	unread   int
	deadline time.Time // of the reader
	closed   bool      // by the reader
	ended    bool      // by the writer
	silent   bool      // nothing arrives any more
	reset    bool      // nothing does, and the reader is told
	orphaned bool      // the writer's host has lost power

	readable, writable chan struct{}
	notify             func(hangup bool) // see Socket.OnReadable
}

type packet struct {
	data    []byte // nil is the end of the stream
	arrives time.Time
	// buffered means that it is in the socket's receive buffer, where no later fault of the route holds it up.
	buffered bool
}

const packetSize = 32 << 10

func newStream(r *route) *stream {
	return &stream{route: r, readable: make(chan struct{}, 1), writable: make(chan struct{}, 1)}
}

func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// wake lets the reader look again.
func (s *stream) wake() {
	signal(s.readable)
	if hangup := s.ended || s.reset; s.notify != nil && (hangup || len(s.packets) > 0) {
		s.notify(hangup)
	}
}

// bufferArrived fills the receive buffer.
func (s *stream) bufferArrived() {
	now := time.Now()
	for i := range s.packets {
		p := &s.packets[i]
		if !p.buffered && (p.arrives.After(now) || !s.route.passes(len(p.data))) {
			return
		}
		p.buffered = true
	}
}

func (s *stream) hasBuffered() bool { return len(s.packets) > 0 && s.packets[0].buffered }

// Conn is one end of a connection. Only one goroutine may read at a time. Writes never block.
type Conn struct {
	net     *Network
	in, out *stream
	addr    addr
	peer    *Conn
}

// send requires c.net.mu.
func (c *Conn) send(data []byte) {
	s, now := c.out, time.Now()
	if s.busy.Before(now) {
		s.busy = now
	}
	if rate := s.route.to.Rate; rate > 0 {
		s.busy = s.busy.Add(time.Duration(len(data)) * time.Second / time.Duration(rate))
	}
	arrives := s.busy.Add(s.route.latency() + c.net.Tick).Truncate(c.net.Tick)
	n := len(s.packets)
	if n == 0 || arrives.After(s.packets[n-1].arrives) {
		time.AfterFunc(arrives.Sub(now), func() {
			c.net.mu.Lock()
			defer c.net.mu.Unlock()
			s.wake()
		})
	} else if !s.packets[n-1].arrives.After(now) {
		s.wake()
	}
	s.packets, s.written, s.unread = append(s.packets, packet{data: data, arrives: arrives}), s.written+len(data), s.unread+len(data)
	if c.in.orphaned {
		c.in.wake()
	}
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	return c.write(b)
}

// write requires c.net.mu.
func (c *Conn) write(b []byte) (int, error) {
	switch {
	case c.in.closed:
		return 0, net.ErrClosed
	case c.out.ended || c.out.reset:
		return 0, syscall.EPIPE
	}
	for rest := b; len(rest) > 0; rest = rest[min(len(rest), packetSize):] {
		c.send(bytes.Clone(rest[:min(len(rest), packetSize)]))
	}
	return len(b), nil
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (n int, err error) {
	expired := c.awaitInput(func() bool {
		n, err = c.receive(b)
		return n > 0 || err != nil || len(b) == 0
	})
	if expired != nil {
		return 0, expired
	}
	return n, err
}

// awaitInput calls try whenever input may have arrived, until that succeeds or the read deadline passes.
func (c *Conn) awaitInput(try func() bool) error {
	for {
		c.net.mu.Lock()
		deadline, closed := c.in.deadline, c.in.closed
		c.net.mu.Unlock()
		switch {
		case closed:
			return net.ErrClosed
		case !deadline.IsZero() && !time.Now().Before(deadline):
			return os.ErrDeadlineExceeded
		case try():
			return nil
		case deadline.IsZero():
			<-c.in.readable
			continue
		}
		timer := time.NewTimer(time.Until(deadline))
		select {
		case <-c.in.readable:
		case <-timer.C:
		}
		timer.Stop()
	}
}

// receive takes all that has arrived and fits into b.
func (c *Conn) receive(b []byte) (n int, err error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	s := c.in
	s.bufferArrived()
	switch {
	case s.closed:
		return 0, net.ErrClosed
	case s.silent, !s.route.passes(0) && !s.hasBuffered():
		return 0, nil
	case s.reset, s.orphaned && !s.route.from.off && len(c.out.packets) > 0:
		return 0, syscall.ECONNRESET
	}
	for n < len(b) && s.hasBuffered() && !s.orphaned {
		p := &s.packets[0]
		if p.data == nil && n > 0 {
			break
		}
		if p.data == nil {
			return 0, io.EOF
		}
		copied := copy(b[n:], p.data)
		if n, p.data = n+copied, p.data[copied:]; len(p.data) == 0 {
			s.packets = s.packets[1:]
		}
	}
	s.unread -= n
	signal(s.writable)
	return n, nil
}

// Close implements net.Conn. The other end reads what was written before, and then io.EOF.
func (c *Conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.close()
	return nil
}

// CloseWrite ends the stream to the other end.
func (c *Conn) CloseWrite() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.end()
	return nil
}

// close requires c.net.mu.
func (c *Conn) close() {
	c.in.closed = true
	c.end()
	signal(c.in.readable)
	signal(c.in.writable)
	signal(c.out.writable)
	if c.out.closed {
		delete(c.net.conns, c)
		delete(c.net.conns, c.peer)
	}
}

// end requires c.net.mu.
func (c *Conn) end() {
	if !c.out.ended {
		c.out.ended = true
		c.send(nil)
	}
}

// Silence drops everything on the connection from now on, and tells neither end.
func (c *Conn) Silence() {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.in.silent, c.out.silent = true, true
}

// Reset drops everything that has not been read, and tells both ends.
func (c *Conn) Reset() {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	for _, s := range []*stream{c.in, c.out} {
		s.reset, s.silent = true, false
		s.wake()
		signal(s.writable)
	}
}

// Written returns how many bytes this end has sent.
func (c *Conn) Written() int {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	return c.out.written
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.in.deadline = t
	signal(c.in.readable)
	return nil
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(time.Time) error { return nil }

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return c.addr }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return c.peer.addr }
