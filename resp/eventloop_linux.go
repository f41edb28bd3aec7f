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

// epollLoop is the eventLoop of TCP connections. It waits for its epoll descriptor in Go's
// network poller, so an idle loop holds no thread.
type epollLoop struct {
	file  *os.File        // the epoll descriptor
	raw   syscall.RawConn // of file
	batch Batch

	mu    sync.Mutex      // guards conns
	conns map[int32]*Conn // by descriptor
}

func newEpollLoop(h BatchHandler) (eventLoop, error) {
	fd, err := unix.EpollCreate1(unix.EPOLL_CLOEXEC)
	if err != nil {
		return nil, os.NewSyscallError("epoll_create1", err)
	}
	if err := unix.SetNonblock(fd, true); err != nil { // else os.NewFile does not poll it
		return nil, errors.Join(os.NewSyscallError("fcntl", err), unix.Close(fd))
	}
	l := &epollLoop{file: os.NewFile(uintptr(fd), "epoll"), batch: h.NewBatch(), conns: map[int32]*Conn{}}
	if l.raw, err = l.file.SyscallConn(); err == nil {
		err = l.file.SetDeadline(time.Time{}) // fails unless Go's poller has accepted it
	}
	if err != nil {
		return nil, errors.Join(err, l.file.Close())
	}
	return l, nil
}

func (l *epollLoop) run() {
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
func (l *epollLoop) dispatch(events []unix.EpollEvent, conns []*Conn) {
	l.mu.Lock()
	for i := range events {
		conns[i] = l.conns[events[i].Fd]
	}
	l.mu.Unlock()
	for i, c := range conns {
		if c != nil {
			c.onEvent(l.batch, events[i].Events == unix.EPOLLIN)
		}
	}
	clear(conns)
	l.batch.Submit()
}

func (l *epollLoop) add(c *Conn) bool {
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

func (l *epollLoop) remove(c *Conn) {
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
func (l *epollLoop) control(op int, c *Conn) (err error) {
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

func (l *epollLoop) close() { _ = l.file.Close() }
