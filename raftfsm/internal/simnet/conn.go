package simnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"time"
)

// stream is one direction of a connection. Its buffer is unlimited, so writes never block.
type stream struct {
	route    route
	packets  []packet
	busy     time.Time // when the last packet will have left, at the link's rate
	written  int
	deadline time.Time // of the reader
	closed   bool      // by the reader
	silent   bool      // nothing arrives any more
	changed  chan struct{}
}

type packet struct {
	data    []byte // nil is the end of the stream
	arrives time.Time
}

const packetSize = 32 << 10

func newStream(r route) *stream { return &stream{route: r, changed: make(chan struct{}, 1)} }

func (s *stream) wake() {
	select {
	case s.changed <- struct{}{}:
	default:
	}
}

// Conn is one end of a connection. Only one goroutine may read at a time.
type Conn struct {
	net     *Network
	in, out *stream
	dialer  *Conn
}

// send requires c.net.mu.
func (c *Conn) send(data []byte) {
	s := c.out
	if now := time.Now(); s.busy.Before(now) {
		s.busy = now
	}
	if rate := c.net.links[s.route.to].Rate; rate > 0 {
		s.busy = s.busy.Add(time.Duration(len(data)) * time.Second / time.Duration(rate))
	}
	s.packets, s.written = append(s.packets, packet{data, s.busy.Add(c.net.delay(s.route))}), s.written+len(data)
	if len(s.packets) == 1 {
		s.wake()
	}
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if c.in.closed {
		return 0, net.ErrClosed
	}
	for rest := b; len(rest) > 0; rest = rest[min(len(rest), packetSize):] {
		c.send(bytes.Clone(rest[:min(len(rest), packetSize)]))
	}
	return len(b), nil
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	for {
		n, retry, err := c.receive(b)
		if n > 0 || err != nil || len(b) == 0 {
			return n, err
		}
		var due <-chan time.Time
		if !retry.IsZero() {
			due = time.After(time.Until(retry))
		}
		select {
		case <-c.in.changed:
		case <-due:
		}
	}
}

// receive takes what has arrived, or returns when to look again; the zero time is never.
func (c *Conn) receive(b []byte) (n int, retry time.Time, err error) {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	s, now := c.in, time.Now()
	switch {
	case s.closed:
		return 0, retry, net.ErrClosed
	case !s.deadline.IsZero() && !now.Before(s.deadline):
		return 0, retry, os.ErrDeadlineExceeded
	case len(s.packets) == 0 || s.silent || c.net.cut[s.route] || !c.net.fits(s.route, len(s.packets[0].data)):
		return 0, s.deadline, nil
	}
	p := &s.packets[0]
	switch {
	case p.arrives.After(now) && !s.deadline.IsZero() && s.deadline.Before(p.arrives):
		return 0, s.deadline, nil
	case p.arrives.After(now):
		return 0, p.arrives, nil
	case p.data == nil:
		return 0, retry, io.EOF
	}
	if n = copy(b, p.data); n == len(p.data) {
		s.packets = s.packets[1:]
	} else {
		p.data = p.data[n:]
	}
	return n, retry, nil
}

// Close implements net.Conn. The other end reads what was written before, and then io.EOF.
func (c *Conn) Close() error {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	if !c.in.closed {
		c.in.closed = true
		c.in.wake()
		c.send(nil)
	}
	if c.out.closed {
		delete(c.net.conns, c.dialer)
	}
	return nil
}

// Silence drops everything on the connection from now on, and tells neither end.
func (c *Conn) Silence() {
	c.net.mu.Lock()
	defer c.net.mu.Unlock()
	c.in.silent, c.out.silent = true, true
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
	c.in.wake()
	return nil
}

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error { return c.SetReadDeadline(t) }

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(time.Time) error { return nil }

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return addr(c.out.route.from) }

// RemoteAddr implements net.Conn.
func (c *Conn) RemoteAddr() net.Addr { return addr(c.out.route.to) }
