package simulation

import (
	"bytes"
	"context"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"coordd/client"
	"coordd/internal/testing/testrig/cluster"
)

type dialFunc = func(ctx context.Context, network, addr string) (net.Conn, error)

// A wireTap counts the commands that a client sends to each address, and its connections.
type wireTap struct {
	// spoil, if set, gets the connection and the bytes of each write in its place.
	spoil atomic.Pointer[func(c *tappedConn, p []byte) (int, error)]

	mu   sync.Mutex
	sent map[string][]byte
	open map[string]int
}

type tappedConn struct {
	net.Conn
	tap    *wireTap
	addr   string
	closed atomic.Bool
}

func (c *tappedConn) Write(p []byte) (int, error) {
	c.tap.mu.Lock()
	c.tap.sent[c.addr] = append(c.tap.sent[c.addr], bytes.ToUpper(p)...)
	c.tap.mu.Unlock()
	if spoil := c.tap.spoil.Load(); spoil != nil {
		return (*spoil)(c, p)
	}
	return c.Conn.Write(p)
}

func (c *tappedConn) Close() error {
	if !c.closed.Swap(true) {
		c.tap.addOpen(c.addr, -1)
	}
	return c.Conn.Close()
}

// dialTapped returns a client of one node, which is closed when the test ends.
func dialTapped(t *testing.T, n *cluster.Node, dial dialFunc, cfg client.DialConfig) (*client.Client, *wireTap) {
	t.Helper()
	tap := &wireTap{sent: map[string][]byte{}, open: map[string]int{}}
	cfg.Dialer = func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		tap.addOpen(addr, 1)
		return &tappedConn{Conn: conn, tap: tap, addr: addr}, nil
	}
	db, err := client.Dial(t.Context(), []string{n.Addr}, cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	return db, tap
}

// addOpen returns the new number of connections to an address.
func (w *wireTap) addOpen(addr string, change int) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.open[addr] += change
	return w.open[addr]
}

func (w *wireTap) connections(n *cluster.Node) int { return w.addOpen(n.Addr, 0) }

func (w *wireTap) count(n *cluster.Node, command string) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return bytes.Count(w.sent[n.Addr], []byte("\r\n"+command+"\r\n"))
}
