package resp

import "syscall"

// FD returns the socket's file descriptor, for display, or -1 if it has none.
func (c *Conn) FD() int {
	nc, fd := c.nc, -1
	if secure, ok := nc.(tlsConn); ok {
		nc = secure.raw
	}
	if sc, ok := nc.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			_ = raw.Control(func(open uintptr) { fd = int(open) }) // fails once closed
		}
	}
	return fd
}
