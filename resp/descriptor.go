package resp

import "syscall"

// FD returns the socket's file descriptor, for display, or -1 if it has none.
func (c *Conn) FD() int {
	fd := -1
	c.withDescriptor(func(open int) { fd = open })
	return fd
}

// withDescriptor calls f if the connection has an open socket.
func (c *Conn) withDescriptor(f func(fd int)) {
	nc := c.nc
	if secure, ok := nc.(tlsConn); ok {
		nc = secure.raw
	}
	if sc, ok := nc.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			_ = raw.Control(func(open uintptr) { f(int(open)) }) // fails once closed
		}
	}
}
