package arrival

import (
	"cmp"
	"io"
	"net"
	"os"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// socket is a TCP connection that records when its input arrived.
type socket struct {
	*net.TCPConn
	listener *listener
	raw      syscall.RawConn
	fd       int32
	reader   reader
	records  recordReader // used with TLS only
	// handshake is set until the first write of a TLS handshake. Sweeps skip the socket
	// until then, because handshakes may wait for admission.
	handshake atomic.Bool
}

func newSocket(l *listener, tcp *net.TCPConn) (*socket, error) {
	raw, err := tcp.SyscallConn()
	if err != nil {
		return nil, err
	}
	s := &socket{TCPConn: tcp, listener: l, raw: raw}
	s.reader.order, s.reader.peek, s.reader.serving = l.acceptor.order, s.peek, l.secure
	s.reader.congested = s.congested
	s.handshake.Store(l.secure)
	if err := raw.Control(func(fd uintptr) { s.fd = int32(fd) }); err != nil {
		return nil, err
	}
	return s, l.watch(s)
}

func (s *socket) position() *Conn { return &s.reader.Conn }

// ReadFD replaces unix.Read for callers that read through SyscallConn.
func (s *socket) ReadFD(fd int, p []byte) (int, error) {
	s.reader.wake()
	n, timestamp, err := receive(fd, p, 0)
	switch {
	case err == unix.EAGAIN:
		s.reader.park()
	case n > 0:
		s.reader.read(timestamp)
	}
	return n, err
}

// Drained reports that the reader waits for input after a short read, without the further
// read that would fail with EAGAIN.
func (s *socket) Drained() { s.reader.park() }

// Read implements net.Conn.
func (s *socket) Read(p []byte) (int, error) {
	if s.listener.secure {
		return s.records.read(p, s.read)
	}
	return s.read(p)
}

func (s *socket) read(p []byte) (n int, err error) {
	if len(p) == 0 {
		return 0, nil
	}
	waitErr := s.raw.Read(func(fd uintptr) bool {
		n, err = s.ReadFD(int(fd), p)
		return err != unix.EAGAIN
	})
	switch {
	case waitErr != nil:
		return 0, waitErr
	case err != nil:
		return 0, os.NewSyscallError("read", err)
	case n == 0:
		return 0, io.EOF
	}
	return n, nil
}

// Write implements net.Conn.
func (s *socket) Write(p []byte) (int, error) {
	if s.handshake.CompareAndSwap(true, false) {
		s.reader.End()
	}
	return s.TCPConn.Write(p)
}

// Close implements net.Conn.
func (s *socket) Close() error {
	s.reader.Closing()
	s.listener.forget(s)
	return s.TCPConn.Close()
}

func (s *socket) peek() (timestamp int64) {
	if s.records.buffered.Load() {
		return earliest
	}
	_ = s.raw.Control(func(fd uintptr) { // fails only after Close
		var first [1]byte
		if _, at, err := receive(int(fd), first[:], unix.MSG_PEEK); err != unix.EAGAIN {
			timestamp = cmp.Or(at, earliest)
		}
	})
	return timestamp
}

func (s *socket) congested() (full bool) {
	_ = s.raw.Control(func(fd uintptr) { // fails only after Close
		n, err := unix.Poll([]unix.PollFd{{Fd: int32(fd), Events: unix.POLLOUT}}, 0)
		full = n == 0 && err == nil
	})
	return full
}

// receive reads without blocking. The timestamp is 0 if the kernel reports none.
func receive(fd int, p []byte, flags int) (n int, timestamp int64, err error) {
	var control struct {
		header unix.Cmsghdr
		time   unix.Timespec
	}
	buf := unsafe.Slice((*byte)(unsafe.Pointer(&control)), unsafe.Sizeof(control))
	for err = unix.EINTR; err == unix.EINTR; {
		n, _, _, _, err = unix.Recvmsg(fd, p, buf, flags)
	}
	if control.header.Level == unix.SOL_SOCKET && control.header.Type == unix.SCM_TIMESTAMPNS {
		timestamp = control.time.Nano()
	}
	return n, timestamp, err
}
