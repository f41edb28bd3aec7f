// Package inproc adds in-process connections to a listener.
package inproc

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
)

// Listener accepts the connections of another listener and those made by Dial.
type Listener struct {
	net.Listener
	accepted chan result
	closed   chan struct{}
	once     sync.Once
	loop     sync.WaitGroup
}

type result struct {
	conn net.Conn
	err  error
}

// Wrap takes ownership of ln.
func Wrap(ln net.Listener) *Listener {
	l := &Listener{Listener: ln, accepted: make(chan result), closed: make(chan struct{})}
	l.loop.Go(func() {
		for {
			conn, err := ln.Accept()
			if l.deliver(context.Background(), result{conn, err}) != nil {
				return
			}
		}
	})
	return l
}

// deliver passes r to Accept, or closes its connection.
func (l *Listener) deliver(ctx context.Context, r result) (err error) {
	select {
	case l.accepted <- r:
		return nil
	case <-l.closed:
		err = net.ErrClosed
	case <-ctx.Done():
		err = ctx.Err()
	}
	if r.err == nil {
		_ = r.conn.Close()
	}
	return err
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	select {
	case r := <-l.accepted:
		return r.conn, r.err
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *Listener) Close() (err error) {
	l.once.Do(func() {
		close(l.closed)
		err = l.Listener.Close()
		l.loop.Wait()
	})
	return err
}

// Dial connects to l through a socket pair. Unlike net.Pipe, a socket pair is buffered
// and lets connection pools detect a closed peer, both of which Redis clients rely on.
func (l *Listener) Dial(ctx context.Context) (net.Conn, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	fds, err := socketPair()
	if err != nil {
		return nil, err
	}
	ours, err := newConn(fds[0])
	if err != nil {
		return nil, errors.Join(err, syscall.Close(fds[1]))
	}
	theirs, err := newConn(fds[1])
	if err == nil {
		err = l.deliver(ctx, result{conn: theirs})
	}
	if err != nil {
		return nil, errors.Join(err, ours.Close())
	}
	return ours, nil
}

func socketPair() ([2]int, error) {
	// macOS has no SOCK_CLOEXEC, so hold off forks until the flag is set.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fds, err := syscall.Socketpair(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fds[0])
		syscall.CloseOnExec(fds[1])
	}
	return fds, os.NewSyscallError("socketpair", err)
}

// newConn takes ownership of fd.
func newConn(fd int) (net.Conn, error) {
	file := os.NewFile(uintptr(fd), "inproc")
	defer file.Close()
	conn, err := net.FileConn(file)
	if err != nil {
		return nil, err
	}
	return loopbackConn{conn.(*net.UnixConn)}, nil
}

// loopbackConn reports 127.0.0.1:0 for both ends, so that protected mode treats it as local.
type loopbackConn struct{ *net.UnixConn }

func (loopbackConn) LocalAddr() net.Addr    { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
func (c loopbackConn) RemoteAddr() net.Addr { return c.LocalAddr() }
