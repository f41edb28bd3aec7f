package resp

import "sync"

// memoryNetwork is the network of a listener whose connections are memorySockets.
const memoryNetwork = "memory"

// memorySocket is a connection of a simulated network; see simnet.Socket. With syscall.Conn and
// fdReader it takes the same path as a TCP connection, except for the system calls.
type memorySocket interface {
	WriteFD(fd int, p []byte) (int, error)
	OnReadable(notify func(hangup bool))
}

// memoryLoop is the eventLoop of memorySockets. Unlike epoll, it lets simulated time pass.
type memoryLoop struct {
	batch        Batch
	wake, closed chan struct{}

	mu     sync.Mutex // guards events
	events []memoryEvent
}

type memoryEvent struct {
	conn   *Conn
	hangup bool
}

func newMemoryLoop(h BatchHandler) (eventLoop, error) {
	return &memoryLoop{batch: h.NewBatch(), wake: make(chan struct{}, 1), closed: make(chan struct{})}, nil
}

func (l *memoryLoop) run() {
	defer l.batch.Close()
	for {
		select {
		case <-l.wake:
		case <-l.closed:
			return
		}
		l.mu.Lock()
		events := l.events
		l.events = nil
		l.mu.Unlock()
		for _, e := range events {
			e.conn.onEvent(l.batch, !e.hangup)
		}
		l.batch.Submit()
	}
}

func (l *memoryLoop) add(c *Conn) bool {
	c.nc.(memorySocket).OnReadable(func(hangup bool) {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.events = append(l.events, memoryEvent{c, hangup}); len(l.events) == 1 {
			l.wake <- struct{}{} // it is empty, because run takes from it before it takes the events
		}
	})
	return true
}

func (l *memoryLoop) remove(c *Conn) { c.nc.(memorySocket).OnReadable(nil) }
func (l *memoryLoop) close()         { close(l.closed) }
