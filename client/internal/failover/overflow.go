package failover

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"time"
)

// While the current node is at maxclients, further connections go to other nodes. The client keeps
// those that it has: the others may have no room for them, and its locks would be lost.

const (
	// fullFor is how long a node counts as full after it has refused a connection.
	fullFor = time.Second
	// overflowIdle is how long an unused connection occupies another node.
	overflowIdle = 15 * time.Second
)

var errFull = errors.New("max number of clients reached")

// fullWithin returns an error if the node has refused a connection in that time.
func (n *node) fullWithin(d time.Duration) error {
	if at := n.fullAt.Load(); at != nil && time.Since(*at) < d {
		return fmt.Errorf("%s: %w", n.addr, errFull)
	}
	return nil
}

// dial opens the connections of the client's own pools.
func (r *redirects) dial(ctx context.Context) (net.Conn, error) {
	current := r.monitor.current()
	if current.fullWithin(fullFor) == nil {
		return r.monitor.dial(ctx)
	}
	others := slices.DeleteFunc(slices.Clone(*r.monitor.addrs.Load()), func(addr string) bool { return addr == current.addr })
	if len(others) > 0 {
		if c, err := r.target(others[rand.IntN(len(others))]).dialOverflow(ctx); err == nil {
			return c, nil
		}
	}
	return r.monitor.dial(ctx)
}

// dialOverflow returns a connection that has the target probed until it is closed.
func (t *target) dialOverflow(ctx context.Context) (net.Conn, error) {
	t.waiting.Add(1)
	done := sync.OnceFunc(func() { t.waiting.Add(-1) })
	c, err := t.current().connect(ctx, t.monitor.cfg, t.addr)
	if err != nil {
		done()
		return nil, err
	}
	return newOverflowConn(c.(*conn), done), nil
}

// overflowConn closes itself when nothing has read from it for overflowIdle.
type overflowConn struct {
	*conn
	done func()
	idle *time.Timer
}

func newOverflowConn(c *conn, done func()) *overflowConn {
	o := &overflowConn{conn: c, done: done}
	o.idle = time.AfterFunc(overflowIdle, func() { _ = o.Close() }) // its pool finds it closed, and dials again
	return o
}

func (c *overflowConn) Read(b []byte) (int, error) {
	c.idle.Stop()
	defer c.idle.Reset(overflowIdle)
	return c.conn.Read(b)
}

func (c *overflowConn) Close() error {
	c.done()
	return c.conn.Close()
}
