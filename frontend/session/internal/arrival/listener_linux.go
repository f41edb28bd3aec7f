package arrival

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"coordd/internal/wait"
)

// listener watches the sockets that it accepts with an epoll instance of its own.
type listener struct {
	*net.TCPListener
	secure   bool
	acceptor reader
	// file duplicates the socket, because package net cannot wait for a connection
	// without accepting it.
	file *os.File
	raw  syscall.RawConn // of file

	mu      sync.Mutex // guards all below
	epoll   int
	sockets map[int32]*socket // by descriptor; nil after Close
	events  []unix.EpollEvent
}

// Listen wraps ln so that its connections are ordered by arrival. secure says that they
// start with a TLS handshake. One goroutine at a time may call Accept. A listener that
// is not TCP is returned as it is. On error, ln is left open.
func (o *Order) Listen(ln net.Listener, secure bool) (net.Listener, error) {
	tcp, ok := ln.(*net.TCPListener)
	if !ok {
		return ln, nil
	}
	file, err := tcp.File()
	if err != nil {
		return nil, err
	}
	l := &listener{TCPListener: tcp, secure: secure, file: file, sockets: map[int32]*socket{}}
	if l.raw, err = file.SyscallConn(); err == nil {
		l.epoll, err = unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("watch client sockets: %w", err), file.Close())
	}
	_ = l.raw.Control(func(fd uintptr) {
		// Accepted sockets inherit the option. Without it, the time of the read is used.
		_ = unix.SetsockoptInt(int(fd), unix.SOL_SOCKET, unix.SO_TIMESTAMPNS, 1)
	})
	l.acceptor.order, l.acceptor.peek, l.acceptor.parked = o, l.peek, true
	o.sweeper.add(l)
	return l, nil
}

// peek returns non-zero if a connection waits to be accepted.
func (l *listener) peek() (timestamp int64) {
	_ = l.raw.Control(func(fd uintptr) { // fails only after Close
		fds := []unix.PollFd{{Fd: int32(fd), Events: unix.POLLIN}}
		n, err := unix.Poll(fds, 0)
		for err == unix.EINTR {
			n, err = unix.Poll(fds, 0)
		}
		if n != 0 {
			timestamp = earliest
		}
	})
	return timestamp
}

// closeCheckInterval is how soon Accept notices that the wrapped listener was closed directly.
const closeCheckInterval = time.Second

// awaitConnection returns when the wrapped listener's Accept will not block.
func (l *listener) awaitConnection() {
	pending := func(uintptr) bool {
		if l.peek() != 0 {
			return true
		}
		l.acceptor.park()
		return false
	}
	for l.SetDeadline(time.Time{}) == nil { // fails once it is closed
		_ = l.file.SetReadDeadline(time.Now().Add(wait.UntilTick(closeCheckInterval))) // Read reports a closed file
		if err := l.raw.Read(pending); !errors.Is(err, os.ErrDeadlineExceeded) {
			return
		}
	}
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	l.awaitConnection()
	l.acceptor.wake()
	nc, err := l.AcceptTCP()
	if err != nil {
		return nil, err
	}
	defer l.acceptor.read(0)
	s, err := newSocket(l, nc)
	if err != nil {
		return nil, errors.Join(err, nc.Close())
	}
	return s, nil
}

// watch adds a socket. Epoll omits a socket that is no longer ready, but a sweep also
// needs those that have just been read. EPOLLOUT keeps them ready, and EPOLLET reports
// them only after new activity.
func (l *listener) watch(s *socket) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sockets == nil {
		return net.ErrClosed
	}
	event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLOUT | unix.EPOLLET, Fd: s.fd}
	if err := unix.EpollCtl(l.epoll, unix.EPOLL_CTL_ADD, int(s.fd), &event); err != nil {
		return os.NewSyscallError("epoll_ctl", err)
	}
	l.sockets[s.fd] = s
	return nil
}

// forget drops a socket that is about to be closed, which removes it from epoll.
func (l *listener) forget(s *socket) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sockets[s.fd] == s {
		delete(l.sockets, s.fd)
	}
}

// activeSocket has received something since the last sweep.
type activeSocket struct {
	reader   *reader
	readable bool
}

// activity returns the sockets that were active since the last call.
func (l *listener) activity() []activeSocket {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.sockets) == 0 {
		return nil
	}
	if len(l.events) <= len(l.sockets) {
		l.events = make([]unix.EpollEvent, 2*len(l.sockets))
	}
	n, err := unix.EpollWait(l.epoll, l.events, 0)
	if err != nil {
		return nil // the events remain for the next sweep
	}
	active := make([]activeSocket, 0, n)
	for _, event := range l.events[:n] {
		if s := l.sockets[event.Fd]; s != nil {
			active = append(active, activeSocket{&s.reader, event.Events&^unix.EPOLLOUT != 0})
		}
	}
	return active
}

// Close implements net.Listener.
func (l *listener) Close() error {
	err := l.TCPListener.Close()
	l.acceptor.order.sweeper.remove(l)
	l.acceptor.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.sockets == nil {
		return err
	}
	l.sockets = nil
	return errors.Join(err, l.file.Close(), unix.Close(l.epoll))
}
