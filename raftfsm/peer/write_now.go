package peer

import (
	"net"
	"syscall"

	"coordd/internal/wait"
)

// writeNow writes as much of b as the kernel takes without waiting, and returns how much that was. It writes
// nothing unless conn is plain TCP. An error shows again in the next Write.
func writeNow(conn net.Conn, b []byte) (n int) {
	switch c := conn.(type) {
	case *gatedConn:
		if wait.IsClosed(c.open) {
			return writeNow(c.Conn, b)
		}
	case *trackedConn:
		return writeNow(c.Conn, b)
	case *net.TCPConn:
		if raw, err := c.SyscallConn(); err == nil {
			_ = raw.Control(func(fd uintptr) { n, _ = syscall.Write(int(fd), b) })
		}
	}
	return max(n, 0)
}
