package listen

import (
	"bytes"
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// pipeBuffer is how many bytes may be unread in each direction, about as in a socket.
const pipeBuffer = 256 << 10

// DialMemory is Dial without system calls, which testing/synctest requires. A connection pool
// notices that the node has closed such a connection only when it uses it.
func (m *Merged) DialMemory(ctx context.Context) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	ours, theirs := newPipe()
	if err := m.deliver(ctx, accepted{conn: theirs}); err != nil {
		return nil, err
	}
	return ours, nil
}

// pipeConn is an end of a buffered net.Pipe. Both ends of a Redis connection may write at once.
type pipeConn struct{ in, out *pipeStream }

// pipeStream is one direction.
type pipeStream struct {
	mu             sync.Mutex // guards all below
	changed        sync.Cond
	unread         bytes.Buffer
	reader, writer pipeEnd
}

type pipeEnd struct {
	closed   bool
	deadline time.Time
}

func newPipe() (a, b *pipeConn) {
	up, down := new(pipeStream), new(pipeStream)
	up.changed.L, down.changed.L = &up.mu, &down.mu
	return &pipeConn{up, down}, &pipeConn{down, up}
}

func (s *pipeStream) update(change func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change()
	s.changed.Broadcast()
}

// await waits on behalf of an end until ready returns true. It requires s.mu.
func (s *pipeStream) await(end *pipeEnd, ready func() bool) error {
	for {
		switch {
		case end.closed:
			return net.ErrClosed
		case !end.deadline.IsZero() && time.Until(end.deadline) <= 0:
			return os.ErrDeadlineExceeded
		case ready():
			return nil
		case end.deadline.IsZero():
			s.changed.Wait()
		default:
			timer := time.AfterFunc(time.Until(end.deadline), func() { s.update(func() {}) })
			s.changed.Wait()
			timer.Stop()
		}
	}
}

func (c *pipeConn) Read(b []byte) (int, error) {
	s := c.in
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.await(&s.reader, func() bool { return s.unread.Len() > 0 || s.writer.closed || len(b) == 0 }); err != nil {
		return 0, err
	}
	s.changed.Broadcast()
	return s.unread.Read(b) // io.EOF if it is empty
}

func (c *pipeConn) Write(b []byte) (written int, err error) {
	s := c.out
	s.mu.Lock()
	defer s.mu.Unlock()
	for written < len(b) {
		if err := s.await(&s.writer, func() bool { return s.unread.Len() < pipeBuffer || s.reader.closed }); err != nil {
			return written, err
		}
		if s.reader.closed {
			return written, &net.OpError{Op: "write", Net: "pipe", Err: syscall.EPIPE}
		}
		n, _ := s.unread.Write(b[written:min(len(b), written+pipeBuffer-s.unread.Len())]) // never fails
		written += n
		s.changed.Broadcast()
	}
	return written, nil
}

func (c *pipeConn) CloseWrite() error {
	c.out.update(func() { c.out.writer.closed = true })
	return nil
}

func (c *pipeConn) Close() error {
	c.in.update(func() { c.in.reader.closed = true })
	return c.CloseWrite()
}

func (c *pipeConn) SetReadDeadline(t time.Time) error {
	c.in.update(func() { c.in.reader.deadline = t })
	return nil
}

func (c *pipeConn) SetWriteDeadline(t time.Time) error {
	c.out.update(func() { c.out.writer.deadline = t })
	return nil
}

func (c *pipeConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (*pipeConn) LocalAddr() net.Addr  { return inProcessAddr() }
func (*pipeConn) RemoteAddr() net.Addr { return inProcessAddr() }
