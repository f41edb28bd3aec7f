package resp

import (
	"net"
	"os"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// A sink sends to one connection, and tells when the client does not take what it is
// sent. One goroutine uses it at a time.
type sink interface {
	// write sends p, or a part of it, and waits until the kernel has taken that.
	write(p []byte) (int, error)
}

// newSink makes the sink that suits the connection. stuck is called when a write has
// to wait for the client; it must not block.
func newSink(nc net.Conn, stuck func()) sink {
	if sc, ok := nc.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			k := &polledSink{raw: raw, stuck: stuck, send: unix.Write}
			if m, ok := nc.(memorySocket); ok {
				k.send = m.WriteFD
			}
			k.attempt, k.attemptOnce = k.try, k.writeFD
			return k
		}
	}
	return &plainSink{nc, stuck}
}

// polledSink writes to a socket.
type polledSink struct {
	raw         syscall.RawConn
	stuck       func()
	send        func(fd int, p []byte) (int, error)
	attempt     func(fd uintptr) bool // try, made once
	attemptOnce func(fd uintptr)      // writeFD, made once
	p           []byte
	n           int
	err         error
}

func (k *polledSink) write(p []byte) (int, error) {
	k.p = p
	err := k.raw.Write(k.attempt)
	k.p = nil
	if err != nil {
		return 0, err
	}
	return k.n, k.err
}

// writeNow returns how many bytes the kernel took without waiting. An error shows again
// in the next write.
func (k *polledSink) writeNow(p []byte) int {
	k.p, k.n = p, 0
	_ = k.raw.Control(k.attemptOnce)
	k.p = nil
	return max(k.n, 0)
}

func (k *polledSink) writeFD(fd uintptr) {
	for k.err = unix.EINTR; k.err == unix.EINTR; {
		k.n, k.err = k.send(int(fd), k.p)
	}
}

// try makes one system call; false asks to be called again when there is room.
func (k *polledSink) try(fd uintptr) bool {
	k.writeFD(fd)
	if k.err == unix.EAGAIN {
		k.stuck()
		return false
	}
	if k.err != nil {
		k.n, k.err = 0, os.NewSyscallError("write", k.err)
	}
	return true
}

// plainSink writes to what is no socket of its own, such as TLS, where only time
// tells that the client takes nothing.
type plainSink struct {
	nc    net.Conn
	stuck func()
}

// stuckAfter is how long a write to a plainSink may take until it counts as stuck.
const stuckAfter = 50 * time.Millisecond

func (k *plainSink) write(p []byte) (int, error) {
	defer time.AfterFunc(stuckAfter, k.stuck).Stop()
	return k.nc.Write(p)
}
