package main

import (
	"io"
	"net"
	"time"

	"coordd/bench/internal/delay"
)

// measureRoundTrip times n exchanges of 64 bytes over loopback with nobody but
// the kernel and two goroutines between: what one hop to another node must at
// least take. If link is not nil, they go over it.
func measureRoundTrip(n int, link *delay.Link) ([]time.Duration, error) {
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	defer ln.Close()
	go func() { // ends when the connection below is closed
		c, err := ln.Accept()
		if err != nil {
			return
		}
		defer c.Close()
		_, _ = io.Copy(struct{ io.Writer }{c}, struct{ io.Reader }{c}) // without splice
	}()
	addr := ln.Addr().String()
	if link != nil {
		proxy, err := link.Proxy(addr)
		if err != nil {
			return nil, err
		}
		defer proxy.Close()
		addr = proxy.Addr().String()
	}
	c, err := net.Dial("tcp", addr)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	message := make([]byte, 64)
	times := make([]time.Duration, 0, n+1)
	for range n + 1 {
		began := time.Now()
		if _, err := c.Write(message); err != nil {
			return nil, err
		}
		if _, err := io.ReadFull(c, message); err != nil {
			return nil, err
		}
		times = append(times, time.Since(began))
	}
	return times[1:], nil // the first one waited for the connection
}
