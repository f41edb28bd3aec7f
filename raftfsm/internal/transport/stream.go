package transport

import (
	"context"
	"net"
	"time"

	"github.com/hashicorp/raft"
)

// SelfAddress reaches this node's own raft through an in-process connection.
const SelfAddress raft.ServerAddress = "self"

// streamLayer is one group's raft.StreamLayer on the shared peer port.
type streamLayer struct {
	addr string
	dial DialFunc
	in   chan net.Conn
	open context.Context // ends with Close
	end  context.CancelFunc
}

func newStreamLayer(addr string, dial DialFunc) *streamLayer {
	s := &streamLayer{addr: addr, dial: dial, in: make(chan net.Conn)}
	s.open, s.end = context.WithCancel(context.Background())
	return s
}

// enqueue passes an accepted connection to raft.
func (s *streamLayer) enqueue(conn net.Conn) error {
	select {
	case s.in <- &inboundConn{Conn: conn}:
		return nil
	case <-s.open.Done():
		return net.ErrClosed
	}
}

// Accept implements net.Listener.
func (s *streamLayer) Accept() (net.Conn, error) {
	select {
	case conn := <-s.in:
		return acceptedConn{conn, context.AfterFunc(s.open, func() { conn.Close() })}, nil
	case <-s.open.Done():
		return nil, net.ErrClosed
	}
}

// acceptedConn closes with its streamLayer. Raft would keep reading an idle connection, and
// that goroutine would keep a deleted replica's state in memory.
type acceptedConn struct {
	net.Conn
	forget func() bool
}

func (c acceptedConn) Close() error {
	c.forget()
	return c.Conn.Close()
}

// Close implements net.Listener.
func (s *streamLayer) Close() error {
	s.end()
	return nil
}

// Addr implements net.Listener: the address that other nodes dial.
func (s *streamLayer) Addr() net.Addr { return advertisedAddr(s.addr) }

// Dial implements raft.StreamLayer.
func (s *streamLayer) Dial(to raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	id, addr := splitTarget(to)
	if addr == SelfAddress {
		ours, theirs := net.Pipe()
		if err := s.enqueue(theirs); err != nil {
			return nil, err
		}
		return ours, nil
	}
	conn, err := s.dial(id, string(addr), timeout)
	if err != nil {
		return nil, dialError{err}
	}
	return &outboundConn{Conn: conn}, nil
}

// advertisedAddr is a net.Addr whose host name is resolved at each dial.
type advertisedAddr string

func (a advertisedAddr) Network() string { return "tcp" }
func (a advertisedAddr) String() string  { return string(a) }
