package listen

import (
	"cmp"
	"context"
	"errors"
	"net"
)

// mergedListener accepts from two listeners and has the address of the first. Its
// goroutines end with Close.
type mergedListener struct {
	net.Listener
	second   net.Listener
	accepted chan accepted
	open     context.Context
	stop     context.CancelFunc
}

type accepted struct {
	conn net.Conn
	err  error
}

// mergeListeners joins two listeners, either of which may be nil.
func mergeListeners(first, second net.Listener) net.Listener {
	if first == nil || second == nil {
		return cmp.Or(first, second)
	}
	m := &mergedListener{Listener: first, second: second, accepted: make(chan accepted)}
	m.open, m.stop = context.WithCancel(context.Background())
	go m.forward(first)
	go m.forward(second)
	return m
}

func (m *mergedListener) forward(ln net.Listener) {
	for {
		conn, err := ln.Accept()
		select {
		case m.accepted <- accepted{conn, err}:
		case <-m.open.Done():
			if err == nil {
				_ = conn.Close() // it was never used
			}
			return
		}
	}
}

func (m *mergedListener) Accept() (net.Conn, error) {
	select {
	case a := <-m.accepted:
		return a.conn, a.err
	case <-m.open.Done():
		return nil, net.ErrClosed
	}
}

func (m *mergedListener) Close() error {
	m.stop()
	return errors.Join(m.Listener.Close(), m.second.Close())
}
