package failover

import (
	"bytes"
	"context"
	"errors"
	"net"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"

	"coordd/internal/retry"
)

// newPool returns a go-redis client that gets its connections from dial and repeats nothing.
func newPool(opt redis.Options, dial func(context.Context) (net.Conn, error)) *redis.Client {
	opt.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	opt.MaxRetries, opt.DialerRetries, opt.ContextTimeoutEnabled = -1, 1, true
	opt.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	return redis.NewClient(&opt)
}

// node is one period of use of a server. Its end closes the connections made during it.
type node struct {
	addr  string
	ctx   context.Context
	leave context.CancelCauseFunc

	fullAt atomic.Pointer[time.Time] // when addr last had no room for a connection
}

// connect returns a connection to addr that lasts no longer than n.
func (n *node) connect(ctx context.Context, cfg Config, addr string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(n.ctx, cancel)()
	c, err := cfg.Dial(ctx, addr)
	if errors.Is(err, redis.ErrClosed) { // a local node has stopped for good
		return nil, err
	}
	if err != nil {
		if op, ok := err.(*net.OpError); !ok || op.Op != "dial" {
			err = &net.OpError{Op: "dial", Net: "tcp", Err: err} // as SafeToRetry expects
		}
		return nil, err
	}
	return &conn{Conn: c, node: n, detach: context.AfterFunc(n.ctx, func() { c.Close() })}, nil
}

// conn is a connection that fails once its node has been left.
type conn struct {
	net.Conn
	node   *node
	detach func() bool
	read   atomic.Bool // something has arrived
	full   atomic.Bool // it was the greeting of a full node
}

// Read notes the greeting of a full node, after which all I/O fails with errFull. go-redis takes it for
// the reply of a server without HELLO, and would report only that the connection was closed.
func (c *conn) Read(b []byte) (int, error) {
	if c.full.Load() {
		return 0, errFull
	}
	n, err := c.Conn.Read(b)
	if n > 0 && !c.read.Swap(true) && bytes.HasPrefix(b[:n], []byte("-"+retry.MaxClients)) {
		c.node.fullAt.Store(new(time.Now()))
		c.full.Store(true)
	}
	if err != nil && c.node.ctx.Err() != nil {
		err = context.Cause(c.node.ctx)
	}
	return n, err
}

func (c *conn) Write(b []byte) (int, error) {
	if c.full.Load() {
		return 0, errFull
	}
	if c.node.ctx.Err() != nil { // it may not be closed yet
		return 0, context.Cause(c.node.ctx)
	}
	return c.Conn.Write(b)
}

func (c *conn) Close() error {
	if !c.detach() {
		return nil // closed before, or with its node
	}
	return c.Conn.Close()
}

// SyscallConn is how go-redis checks an idle connection. An error makes it take another.
func (c *conn) SyscallConn() (syscall.RawConn, error) {
	if socket, ok := c.Conn.(syscall.Conn); ok && c.node.ctx.Err() == nil {
		return socket.SyscallConn()
	}
	return noSocket{}, context.Cause(c.node.ctx)
}

// noSocket stands in for the socket under TLS, which go-redis must not peek into.
type noSocket struct{}

func (noSocket) Control(func(uintptr)) error    { return nil }
func (noSocket) Read(func(uintptr) bool) error  { return nil }
func (noSocket) Write(func(uintptr) bool) error { return nil }
