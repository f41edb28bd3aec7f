package listen

import (
	"cmp"
	"context"
	"net"
	"sync"
)

// Merged accepts the connections of several listeners, and those made by Dial. It has the
// address of the first.
type Merged struct {
	all      []net.Listener
	accepted chan accepted
	closed   chan struct{}
	once     sync.Once
	loops    sync.WaitGroup // one for each listener; they end with Close
}

type accepted struct {
	conn net.Conn
	err  error
}

// Merge takes ownership of any number of listeners.
func Merge(all ...net.Listener) *Merged {
	m := &Merged{all: all, accepted: make(chan accepted), closed: make(chan struct{})}
	for _, ln := range all {
		m.loops.Go(func() {
			for {
				conn, err := ln.Accept()
				if m.deliver(context.Background(), accepted{conn, err}) != nil {
					return
				}
			}
		})
	}
	return m
}

// mergeListeners joins two listeners, either of which may be nil.
func mergeListeners(first, second net.Listener) net.Listener {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}
	return Merge(first, second)
}

// deliver passes a to Accept, or closes its connection.
func (m *Merged) deliver(ctx context.Context, a accepted) (err error) {
	select {
	case m.accepted <- a:
		return nil
	case <-m.closed:
		err = net.ErrClosed
	case <-ctx.Done():
		err = ctx.Err()
	}
	if a.err == nil {
		_ = a.conn.Close() // it was never used
	}
	return err
}

// Addr implements net.Listener.
func (m *Merged) Addr() net.Addr {
	if len(m.all) == 0 {
		return inProcessAddr()
	}
	return m.all[0].Addr()
}

// Accept implements net.Listener.
func (m *Merged) Accept() (net.Conn, error) {
	select {
	case a := <-m.accepted:
		return a.conn, a.err
	case <-m.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (m *Merged) Close() (err error) {
	m.once.Do(func() {
		close(m.closed)
		err = closeAfter(nil, m.all...)
		m.loops.Wait()
	})
	return err
}
