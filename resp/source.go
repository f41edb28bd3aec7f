package resp

import (
	"io"
	"net"
	"os"
	"sync"
	"syscall"

	"golang.org/x/sys/unix"
)

// readSize is how much one read takes from a connection at most, and so how
// large a batch of small commands can get.
const readSize = 64 << 10

// A source waits for bytes of one connection. One goroutine uses it at a time.
type source interface {
	// read waits for bytes and returns them, at most so many. They stay valid until
	// release, which must come before the next read.
	read(most int) ([]byte, error)
	release()
}

// fdReader is a connection that needs to see every read of its descriptor.
type fdReader interface {
	ReadFD(fd int, p []byte) (int, error)
}

// drainer is a connection that needs to know when its reader waits for input without
// having seen EAGAIN.
type drainer interface {
	Drained()
}

// newSource makes the source that suits the connection.
func newSource(nc net.Conn) source {
	if sc, ok := nc.(syscall.Conn); ok {
		if raw, err := sc.SyscallConn(); err == nil {
			p := &polledSource{raw: raw, readFD: unix.Read}
			if r, ok := nc.(fdReader); ok {
				p.readFD = r.ReadFD
			}
			p.drainer, _ = nc.(drainer)
			p.attempt, p.attemptOnce = p.try, func(fd uintptr) { p.try(fd) }
			return p
		}
	}
	return &plainSource{nc: nc}
}

type readBuffer [readSize]byte

var readBuffers = sync.Pool{New: func() any { return new(readBuffer) }}

// polledSource reads a socket, and takes a buffer only when there is something
// to put into it: ten thousand waiting connections need none.
type polledSource struct {
	raw         syscall.RawConn
	attempt     func(fd uintptr) bool // try, made once
	attemptOnce func(fd uintptr)      // the same for RawConn.Control
	drainer     drainer               // may be nil
	readFD      func(fd int, p []byte) (int, error)
	buf         *readBuffer
	most        int // for try
	n           int
	err         error
}

func (p *polledSource) read(most int) ([]byte, error) {
	p.most = most
	if err := p.raw.Read(p.attempt); err != nil {
		return nil, err
	}
	if p.err != nil {
		return nil, p.err
	}
	return p.buf[:p.n], nil
}

// readNow is read without waiting or a deadline. It returns nothing if there is no input.
func (p *polledSource) readNow(most int) ([]byte, error) {
	p.most = most
	switch err := p.raw.Control(p.attemptOnce); {
	case err != nil, p.err == unix.EAGAIN:
		return nil, err
	case p.err != nil:
		return nil, p.err
	}
	return p.buf[:p.n], nil
}

// drained reports that everything read has been served, and that the last read was short.
func (p *polledSource) drained() {
	if p.drainer != nil {
		p.drainer.Drained()
	}
}

// try makes one system call; false asks to be called again when there is
// something to read.
func (p *polledSource) try(fd uintptr) bool {
	p.buf = readBuffers.Get().(*readBuffer)
	for {
		p.n, p.err = p.readFD(int(fd), p.buf[:min(p.most, readSize)])
		if p.err != unix.EINTR {
			break
		}
	}
	switch {
	case p.err == unix.EAGAIN:
		p.release()
		return false
	case p.err != nil:
		p.err = os.NewSyscallError("read", p.err)
	case p.n == 0:
		p.err = io.EOF
	}
	if p.err != nil {
		p.release()
	}
	return true
}

func (p *polledSource) release() {
	if p.buf != nil {
		readBuffers.Put(p.buf)
		p.buf = nil
	}
}

// What a plainSource waits with, in bytes: the first, and the largest, which is
// one record of TLS.
const (
	plainSize    = 4 << 10
	maxPlainSize = 16 << 10
)

// plainSource reads what is no socket of its own, such as TLS. It needs a
// buffer to wait with, so that is a small one until the client fills it.
type plainSource struct {
	nc  net.Conn
	buf []byte
}

func (p *plainSource) read(most int) ([]byte, error) {
	if p.buf == nil {
		p.buf = make([]byte, plainSize)
	}
	n, err := p.nc.Read(p.buf[:min(most, len(p.buf))])
	b := p.buf[:n]
	if n == len(p.buf) && n < maxPlainSize {
		p.buf = make([]byte, 2*n) // for the next read
	}
	if n > 0 {
		err = nil // it will come again
	}
	return b, err
}

func (p *plainSource) release() {}
