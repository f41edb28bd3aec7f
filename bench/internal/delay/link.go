package delay

import (
	"bytes"
	"net"
	"sync"
	"time"
)

// A direction of a connection holds at most maxChunks reads of chunkBytes.
const (
	chunkBytes = 64 << 10
	maxChunks  = 1024
)

// A Link adds its Delay to each round trip, half in each direction. Data sent meanwhile does
// not queue behind earlier data's wait. Connection setup is not delayed.
type Link struct{ Delay }

// Proxy listens on a new loopback address that leads to addr over the link.
func (l *Link) Proxy(addr string) (net.Listener, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	go func() { // ends when ln is closed
		defer ln.Close()
		for {
			near, err := ln.Accept()
			if err != nil {
				return
			}
			go l.connect(near, addr)
		}
	}()
	return ln, nil
}

// connect ends when both sides have closed their connections.
func (l *Link) connect(near net.Conn, addr string) {
	defer near.Close()
	far, err := net.Dial("tcp", addr)
	if err != nil {
		return
	}
	defer far.Close()
	var directions sync.WaitGroup
	directions.Go(func() { l.forward(near, far) })
	directions.Go(func() { l.forward(far, near) })
	directions.Wait()
}

type chunk struct {
	data []byte
	due  time.Time
}

// forward copies one direction of a connection, and then its end.
func (l *Link) forward(from, to net.Conn) {
	chunks := make(chan chunk, maxChunks)
	go func() { // ends when from is closed at either end
		defer close(chunks)
		buf := make([]byte, chunkBytes)
		for {
			n, err := from.Read(buf)
			if err != nil {
				return
			}
			chunks <- chunk{bytes.Clone(buf[:n]), time.Now().Add(l.get() / 2)}
		}
	}()
	if err := deliver(chunks, to); err != nil {
		from.Close()
		for range chunks { // unblocks the reader
		}
	}
	_ = to.(*net.TCPConn).CloseWrite() // fails only if the other side is gone
}

func deliver(chunks <-chan chunk, to net.Conn) error {
	t, err := newTimer()
	if err != nil {
		return err
	}
	defer t.Close()
	for c := range chunks {
		if err := t.sleepUntil(c.due); err != nil {
			return err
		}
		if _, err := to.Write(c.data); err != nil {
			return err
		}
	}
	return nil
}
