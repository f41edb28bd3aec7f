package failover

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/maintnotifications"
)

// newPool returns a go-redis client that gets its connections from dial and repeats nothing.
func newPool(opt redis.Options, dial func(context.Context) (net.Conn, error)) *redis.Client {
	opt.Dialer = func(ctx context.Context, _, _ string) (net.Conn, error) { return dial(ctx) }
	opt.MaxRetries, opt.DialerRetries, opt.ContextTimeoutEnabled = -1, 1, true
	opt.MaintNotificationsConfig = &maintnotifications.Config{Mode: maintnotifications.ModeDisabled}
	return redis.NewClient(&opt)
}

// newSingleConn returns a go-redis client of one connection, whose commands need a deadline. Dialing before avoids
// the log line and the pause that follow a failed dial in go-redis.
func newSingleConn(cfg Config, db int, conn net.Conn) *redis.Client {
	return newPool(redis.Options{
		Username: cfg.Username, Password: cfg.Password, DB: db, Protocol: 2, DisableIdentity: true,
		PoolSize: 1, PipelinePoolSize: -1, ReadTimeout: -1,
	}, func(context.Context) (net.Conn, error) { return conn, nil })
}

// node is one period of use of an address. Its end closes the connections made during it.
type node struct {
	addr     string
	ctx      context.Context
	leave    context.CancelCauseFunc
	backends *backends // nil unless it is the Monitor's node

	fullAt atomic.Pointer[time.Time] // when addr last had no room for a connection
	open   sync.Map                  // the set of its *conn, from the start of their dials
}

// conns yields the connections that are open or being dialed.
func (n *node) conns(yield func(*conn) bool) {
	n.open.Range(func(c, _ any) bool { return yield(c.(*conn)) })
}

// connect returns a connection to addr that lasts no longer than n.
func (n *node) connect(ctx context.Context, cfg Config, addr string) (net.Conn, error) {
	c := &conn{node: n}
	c.ctx, c.end = context.WithCancelCause(n.ctx)
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	n.open.Store(c, nil)
	context.AfterFunc(c.ctx, func() { n.open.Delete(c) })

	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.ctx, cancel)()
	socket, err := cfg.Dial(ctx, addr)
	if err != nil {
		c.end(err)
		return nil, dialError(err, context.Cause(c.ctx))
	}
	c.Conn, c.detach = socket, context.AfterFunc(c.ctx, func() { socket.Close() })
	return c, nil
}

// dialError gives the error of a dial the form that SafeToRetry expects.
func dialError(err, cause error) error {
	if errors.Is(cause, errBackend) {
		err = cause
	}
	op, ok := err.(*net.OpError)
	stopped := errors.Is(err, redis.ErrClosed) // a local node has stopped for good
	if stopped || ok && op.Op == "dial" {
		return err
	}
	return &net.OpError{Op: "dial", Net: "tcp", Err: err}
}

// conn is a connection that fails once its node has been left, or its backend has failed.
type conn struct {
	net.Conn
	greeting
	node   *node
	ctx    context.Context
	end    context.CancelCauseFunc
	detach func() bool

	waiting atomic.Int32 // dials, reads and writes in progress
	used    atomic.Bool  // it has been written to since the last tick of backends
	usedAt  int          // the last tick that found it in use; backends.mu guards it
}

func (c *conn) backend() backend {
	if !c.read.Load() {
		return backend{opening: c}
	}
	return backend{process: c.process.Load()}
}

// Read notes the greeting of a full node, after which all I/O fails with errFull. go-redis takes it for
// the reply of a server without HELLO, and would report only that the connection was closed.
func (c *conn) Read(b []byte) (int, error) {
	if c.full.Load() {
		return 0, errFull
	}
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	n, err := c.Conn.Read(b)
	c.note(b[:n])
	if c.full.Load() {
		c.node.fullAt.Store(new(time.Now()))
	}
	if err != nil && c.ctx.Err() != nil {
		err = context.Cause(c.ctx)
	}
	return n, err
}

func (c *conn) Write(b []byte) (int, error) {
	if c.full.Load() {
		return 0, errFull
	}
	if c.ctx.Err() != nil { // it may not be closed yet
		return 0, context.Cause(c.ctx)
	}
	c.used.Store(true)
	c.waiting.Add(1)
	defer c.waiting.Add(-1)
	return c.Conn.Write(b)
}

func (c *conn) Close() error {
	if !c.detach() {
		return nil // closed before, or with its node
	}
	defer c.end(net.ErrClosed)
	return c.Conn.Close()
}

// SyscallConn is how go-redis checks an idle connection. An error makes it take another.
func (c *conn) SyscallConn() (syscall.RawConn, error) {
	if socket, ok := c.Conn.(syscall.Conn); ok && c.ctx.Err() == nil {
		return socket.SyscallConn()
	}
	return noSocket{}, context.Cause(c.ctx)
}

// noSocket stands in for the socket under TLS, which go-redis must not peek into.
type noSocket struct{}

func (noSocket) Control(func(uintptr)) error    { return nil }
func (noSocket) Read(func(uintptr) bool) error  { return nil }
func (noSocket) Write(func(uintptr) bool) error { return nil }
