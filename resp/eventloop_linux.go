package resp

import (
	"errors"
	"os"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// maxEvents is how many connections an event loop reads before it submits their batch.
const maxEvents = 128

// eventLoop reads the connections that were lent to it. It waits for its epoll descriptor
// in Go's network poller, so an idle loop holds no thread.
type eventLoop struct {
	file  *os.File        // the epoll descriptor
	raw   syscall.RawConn // of file
	batch Batch

	mu    sync.Mutex      // guards conns
	conns map[int32]*Conn // by descriptor
}

func newEventLoop(h BatchHandler) (*eventLoop, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if err := unix.SetNonblock(fd, true); err != nil { // else os.NewFile does not poll it
		return nil, errors.Join(os.NewSyscallError("fcntl", err), unix.Close(fd))
	}
	l := &eventLoop{file: os.NewFile(uintptr(fd), "epoll"), batch: h.NewBatch(), conns: map[int32]*Conn{}}
	if l.raw, err = l.file.SyscallConn(); err == nil {
		err = l.file.SetDeadline(time.Time{}) // fails unless Go's poller has accepted it
	}
	if err != nil {
		return nil, errors.Join(err, l.file.Close())
	}
	return l, nil
}

// run serves until close is called.
func (l *eventLoop) run() {
	var events [maxEvents]unix.EpollEvent
	var conns [maxEvents]*Conn
	defer l.batch.Close()
	_ = l.raw.Read(func(fd uintptr) bool { // fails after close
		for {
			n, err := unix.EpollWait(int(fd), events[:], 0)
			if err == unix.EINTR {
				continue
			}
			if n > 0 {
				l.dispatch(events[:n], conns[:n])
			}
			if n < maxEvents { // any later event wakes Go's poller again
				return false
			}
		}
	})
}

// dispatch reads the connections that have events. conns is scratch space.
func (l *eventLoop) dispatch(events []unix.EpollEvent, conns []*Conn) {
	l.mu.Lock()
	for i := range events {
		conns[i] = l.conns[events[i].Fd]
	}
	l.mu.Unlock()
	for i, c := range conns {
		switch {
		case c == nil || !c.acquire():
		case events[i].Events == unix.EPOLLIN:
			c.readInto(l.batch)
		default: // after a hangup or urgent data, a short read does not empty the socket
			c.poll.wake <- nil
		}
	}
	clear(conns)
	l.batch.Submit()
}

// add watches a connection, unless it already does, and reports whether that worked.
func (l *eventLoop) add(c *Conn) bool {
	if c.poll.watched {
		return true
	}
	if err := l.control(unix.EPOLL_CTL_ADD, c); err != nil {
		c.poll.skip = skipLending
		return false
	}
	c.poll.watched = true
	return true
}

// remove undoes add.
func (l *eventLoop) remove(c *Conn) {
	if !c.poll.watched {
		return
	}
	c.poll.watched = false
	_ = l.control(unix.EPOLL_CTL_DEL, c) // fails for a closed socket, which epoll has dropped
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conns[c.poll.fd] == c { // the descriptor may have been reused
		delete(l.conns, c.poll.fd)
	}
}

// control changes a socket's registration while both descriptors are known to be open.
func (l *eventLoop) control(op int, c *Conn) (err error) {
	var closed error
	loopClosed := l.raw.Control(func(epoll uintptr) {
		closed = c.guard.socket.raw.Control(func(fd uintptr) {
			c.poll.fd = int32(fd)
			event := unix.EpollEvent{Events: unix.EPOLLIN | unix.EPOLLPRI | unix.EPOLLRDHUP | unix.EPOLLET, Fd: c.poll.fd}
			l.mu.Lock()
			defer l.mu.Unlock()
			if err = unix.EpollCtl(int(epoll), op, int(fd), &event); err == nil {
				l.conns[c.poll.fd] = c
			}
		})
	})
	return errors.Join(err, closed, loopClosed)
}

func (l *eventLoop) close() { _ = l.file.Close() }
