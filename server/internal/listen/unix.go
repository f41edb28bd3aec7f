package listen

import (
	"errors"
	"fmt"
	"io/fs"
	"math"
	"net"
	"os"
	"syscall"

	"coordd/server/internal/settings"
)

// listenUnix opens unixsocket, replacing a socket that a dead process has left behind.
func listenUnix(s *settings.Settings) (net.Listener, error) {
	path, err := s.InDir(s.UnixSocket)
	if err != nil {
		return nil, err
	}
	if limit := len(syscall.RawSockaddrUnix{}.Path) - 1; len(path) > limit {
		return nil, fmt.Errorf("%s is longer than %d bytes", path, limit)
	}
	if info, err := os.Lstat(path); err == nil && info.Mode().Type() == fs.ModeSocket {
		if conn, err := net.Dial("unix", path); err == nil {
			_ = conn.Close() // Listen reports that the socket is in use
		} else if errors.Is(err, syscall.ECONNREFUSED) {
			_ = os.Remove(path) // likewise if this fails
		}
	}
	ln, err := listenUnixMode(path, s.UnixSocketPerm)
	if err != nil {
		return nil, fmt.Errorf("listen unix %s: %w", path, err)
	}
	return unixListener{ln, &net.UnixAddr{Net: "unix", Name: path + ":0"}}, nil
}

// listenUnixMode applies a non-zero mode between bind and listen, which package net cannot.
// Any later, a user whom the mode excludes could already have connected.
func listenUnixMode(path string, mode fs.FileMode) (*net.UnixListener, error) {
	syscall.ForkLock.RLock() // macOS has no SOCK_CLOEXEC
	fd, err := syscall.Socket(syscall.AF_UNIX, syscall.SOCK_STREAM, 0)
	if err == nil {
		syscall.CloseOnExec(fd)
	}
	syscall.ForkLock.RUnlock()
	if err != nil {
		return nil, err
	}
	socket := os.NewFile(uintptr(fd), path)
	defer socket.Close() // FileListener duplicates it
	if err := syscall.Bind(fd, &syscall.SockaddrUnix{Name: path}); err != nil {
		return nil, err
	}
	if mode != 0 {
		err = os.Chmod(path, mode)
	}
	if err == nil {
		err = syscall.Listen(fd, math.MaxInt16) // the kernel caps the backlog at somaxconn
	}
	var ln net.Listener
	if err == nil {
		ln, err = net.FileListener(socket)
	}
	if err != nil {
		return nil, errors.Join(err, os.Remove(path))
	}
	unix := ln.(*net.UnixListener)
	unix.SetUnlinkOnClose(true)
	return unix, nil
}

// unixListener gives both ends of its connections the address that Redis shows, PATH:0.
type unixListener struct {
	*net.UnixListener
	shown net.Addr
}

func (l unixListener) Accept() (net.Conn, error) {
	conn, err := l.AcceptUnix()
	if err != nil {
		return nil, err
	}
	return unixConn{conn, l.shown}, nil
}

type unixConn struct {
	*net.UnixConn
	shown net.Addr
}

func (c unixConn) LocalAddr() net.Addr  { return c.shown }
func (c unixConn) RemoteAddr() net.Addr { return c.shown }
