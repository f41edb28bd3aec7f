package client_test

import (
	"bytes"
	"context"
	"io"
	"net"
	"sync/atomic"
	"syscall"

	"github.com/redis/go-redis/v9"
)

// lossyProxy sits between a client and every node it dials, including those it
// discovers. It delivers a chosen command and drops the reply.
type lossyProxy struct {
	next    atomic.Pointer[loss]
	refused atomic.Int32         // how many dials are still to fail
	onWrite func(request string) // may be nil; set before use
}

// loss is one reply to drop.
type loss struct {
	command string
	dropped chan struct{} // closed when the server has replied
	failure chan error    // what the client's read then returns
}

// hold drops the next reply to command; the client waits for loss.failure.
func (p *lossyProxy) hold(command string) *loss {
	l := &loss{command, make(chan struct{}), make(chan error, 1)}
	p.next.Store(l)
	return l
}

func (p *lossyProxy) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	if p.refused.Add(-1) >= 0 {
		return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
	}
	conn, err := new(net.Dialer).DialContext(ctx, network, addr)
	if err != nil {
		return nil, err
	}
	return &lossyConn{Conn: conn, proxy: p}, nil
}

// connect makes a client of a kind, with default options apart from the dialer.
func (p *lossyProxy) connect(kind, addr string) redis.UniversalClient {
	switch kind {
	case "failover":
		return redis.NewFailoverClient(&redis.FailoverOptions{MasterName: "mymaster", SentinelAddrs: []string{addr}, Dialer: p.dial})
	case "cluster":
		return redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{addr}, Dialer: p.dial})
	case "ring":
		return redis.NewRing(&redis.RingOptions{Addrs: map[string]string{"one": addr}, Dialer: p.dial})
	}
	return redis.NewClient(&redis.Options{Addr: addr, Dialer: p.dial})
}

type lossyConn struct {
	net.Conn
	proxy  *lossyProxy
	loss   atomic.Pointer[loss]
	failed error // used by the reader only
}

func (c *lossyConn) Write(b []byte) (int, error) {
	if c.proxy.onWrite != nil {
		c.proxy.onWrite(string(b))
	}
	l := c.proxy.next.Load()
	if l != nil && bytes.Contains(b, []byte("\n"+l.command+"\r")) && c.proxy.next.CompareAndSwap(l, nil) {
		c.loss.Store(l)
	}
	return c.Conn.Write(b)
}

func (c *lossyConn) Read(b []byte) (int, error) {
	if l := c.loss.Swap(nil); l != nil {
		if _, err := io.ReadAtLeast(c.Conn, b, 1); err != nil {
			return 0, err
		}
		close(l.dropped)
		c.failed = <-l.failure
	}
	if c.failed != nil {
		return 0, c.failed
	}
	return c.Conn.Read(b)
}
