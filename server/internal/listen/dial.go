package listen

import (
	"context"
	"errors"
	"net"
	"os"
	"syscall"
)

// Dial connects to m in process, through a socket pair. Unlike net.Pipe, that is buffered
// and lets connection pools detect a closed peer, both of which Redis clients rely on.
func (m *Merged) Dial(ctx context.Context) (net.Conn, error) {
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
		err = m.deliver(ctx, accepted{conn: theirs})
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

// inProcessAddr is 127.0.0.1:0, which protected mode treats as local.
func inProcessAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

type loopbackConn struct{ *net.UnixConn }

func (loopbackConn) LocalAddr() net.Addr    { return inProcessAddr() }
func (c loopbackConn) RemoteAddr() net.Addr { return c.LocalAddr() }
