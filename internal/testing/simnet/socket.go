package simnet

import (
	"io"
	"syscall"
)

const (
	socketNetwork = "memory" // makes package resp use its in-memory event loop
	noDescriptor  = ^uintptr(0)
	// window is how many bytes a Socket sends before the other end has to read.
	window = 256 << 10
)

// Socket is a Conn that also works like a non-blocking socket with an edge-triggered poller. Package
// resp serves it on the path of a TCP connection, and calls ReadFD and WriteFD for the system calls.
type Socket struct{ *Conn }

// SyscallConn implements syscall.Conn.
func (s Socket) SyscallConn() (syscall.RawConn, error) { return rawConn(s), nil }

// ReadFD is read(2).
func (s Socket) ReadFD(_ int, b []byte) (int, error) {
	switch n, err := s.receive(b); {
	case err == io.EOF:
		return 0, nil
	case n == 0 && err == nil:
		return 0, syscall.EAGAIN
	default:
		return n, err
	}
}

// WriteFD is write(2).
func (s Socket) WriteFD(_ int, b []byte) (int, error) {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	room := window - s.out.unread
	switch {
	case room > 0 || s.in.closed || s.out.reset:
		return s.write(b[:min(len(b), max(room, 0))])
	case s.out.closed && !s.out.silent:
		return 0, syscall.EPIPE
	}
	return 0, syscall.EAGAIN
}

// OnReadable sets the function, or nil, that is called whenever input may have arrived. It must
// not block or use the network. With hangup set, the stream may end behind that input.
func (s Socket) OnReadable(notify func(hangup bool)) {
	s.net.mu.Lock()
	defer s.net.mu.Unlock()
	s.in.notify = notify
}

type rawConn Socket

func (c rawConn) Control(f func(fd uintptr)) error {
	f(noDescriptor)
	return nil
}

func (c rawConn) Read(try func(fd uintptr) bool) error {
	return c.awaitInput(func() bool { return try(noDescriptor) })
}

func (c rawConn) Write(try func(fd uintptr) bool) error {
	for !try(noDescriptor) {
		<-c.out.writable
	}
	return nil
}
