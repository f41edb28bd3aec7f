// Package testport reserves loopback ports for the servers that tests start.
package testport

import (
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"syscall"
)

// T is the part of testing.TB that this package uses.
type T interface {
	Helper()
	Cleanup(func())
	Fatalf(format string, args ...any)
}

// Free finds n neighbouring ports that are free now, as are those at each offset
// above them, and returns the first. They lie below the range from which
// systems take ports for outgoing connections, and nobody else gets them from
// Free until the test has ended: a UDP socket of the same number, which is
// in nobody's way, marks a port as taken, also for other test processes.
func Free(t T, n int, offsets ...int) int {
	t.Helper()
	for range 1000 {
		port := 11000 + rand.IntN(9000)
		taken := func(offset int) bool { return !reserve(t, port+offset, n) }
		if !taken(0) && !slices.ContainsFunc(offsets, taken) {
			return port
		}
	}
	t.Fatalf("no %d free ports next to one another", n)
	return 0
}

// reserve marks ports that are free. Marks of a try that failed stay until the
// test ends, too: there are enough ports.
func reserve(t T, first, n int) bool {
	t.Helper()
	for port := first; port < first+n; port++ {
		mark, err := net.ListenPacket("udp", fmt.Sprintf("127.0.0.1:%d", port))
		if err != nil {
			return false
		}
		t.Cleanup(func() { mark.Close() })
		if !canBind(port) {
			return false
		}
	}
	return true
}

// canBind reports whether a TCP port of the loopback address is free. It holds off forks, because
// a child process would keep the probing socket, and so the port, until its exec.
func canBind(port int) bool {
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM, 0) // net.Listen may take ForkLock itself
	if err != nil {
		return false
	}
	defer syscall.Close(fd)
	return syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1) == nil &&
		syscall.Bind(fd, &syscall.SockaddrInet4{Port: port, Addr: [4]byte{127, 0, 0, 1}}) == nil
}
